package coord;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * The content of a path.
 *
 * @param content the bytes, which belong to the caller
 * @param generation rises with each write; see {@link Condition#ifGeneration}
 */
public record Node(byte[] content, long generation) {
  /** Returns the content as UTF-8. */
  public String text() {
    return new String(content, StandardCharsets.UTF_8);
  }

  @Override
  public boolean equals(Object other) {
    return (
      other instanceof Node node &&
      generation == node.generation &&
      Arrays.equals(content, node.content)
    );
  }

  @Override
  public int hashCode() {
    return Long.hashCode(generation);
  }
}
