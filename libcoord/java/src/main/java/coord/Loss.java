package coord;

import java.io.Serializable;
import java.util.Arrays;
import java.util.Locale;

/**
 * Why work under a lock must stop.
 *
 * @param path the lock
 * @param reason the cause, for programs
 * @param text the cause, for people
 */
public record Loss(String path, Reason reason, String text) implements Serializable {
  /** The causes of a loss. */
  public enum Reason {
    /** Somebody took the lock by force. */
    REVOKED,
    /** No renewal was answered in time. */
    GATEWAY_SILENT,
    /** The gateway answers, but does not hear from the cell. */
    CELL_SILENT,
    /** No renewal reached the gateway in time. */
    EXPIRED,
    /** The cell has ended the lock's session. */
    SESSION_ENDED,
    /** The gateway is shutting down, or the leader's client was closed. */
    STOPPING,
    /** The gateway was restarted, or gives a reason that this client does not know. */
    UNKNOWN;

    static Reason of(String word) {
      return Arrays.stream(values())
        .filter(reason -> reason.word().equals(word))
        .findAny()
        .orElse(UNKNOWN);
    }

    String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Override
  public String toString() {
    return "\"" + path + "\": the lock is lost (" + reason.word() + "): " + text;
  }
}
