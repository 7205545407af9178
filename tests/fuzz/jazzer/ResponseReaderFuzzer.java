package coord;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.ByteBuffer;

/** The target for Jazzer. Any exception other than an IOException of the reader is a finding. */
public final class ResponseReaderFuzzer {

  private static final String REFUSED = "refused";

  private ResponseReaderFuzzer() {}

  /** Reads the input as an answer, and then as the body of an answer in each framing. */
  public static void fuzzerTestOneInput(byte[] input) {
    String text = new String(input, ISO_8859_1);
    int piece = 1 + (input.length % 7);
    String whole = read(text, input.length + 1);
    require(whole, read(text, 1));
    require(whole, read(text, piece));

    String head = "HTTP/1.1 200 OK\r\nETag: \"7\"\r\n";
    String sized = head + "Content-Length: " + input.length + "\r\n\r\n" + text;
    String chunked = head + "Transfer-Encoding: chunked\r\n\r\n" + chunks(text, 5 * piece);
    String expected = describe(200, "\"7\"", false, text);
    require(expected, read(head + "\r\n" + text, piece));
    for (String answer : new String[] { sized, chunked }) {
      require(expected, read(answer, piece));
      require(REFUSED, read(answer.substring(0, answer.length() - piece), piece));
    }
  }

  private static String chunks(String body, int size) {
    StringBuilder framed = new StringBuilder();
    for (int at = 0; at < body.length(); at += size) {
      String chunk = body.substring(at, Math.min(at + size, body.length()));
      framed.append(Integer.toHexString(chunk.length())).append("\r\n" + chunk + "\r\n");
    }
    return framed + "0\r\n\r\n";
  }

  /** The answer arrives in pieces of that size, and then the connection is closed. */
  private static String read(String answer, int piece) {
    byte[] bytes = answer.getBytes(ISO_8859_1);
    ResponseReader reader = new ResponseReader();
    Gateway.Response response = null;
    try {
      for (int at = 0; response == null && at < bytes.length; at += piece) {
        response = reader.take(ByteBuffer.wrap(bytes, at, Math.min(piece, bytes.length - at)));
      }
      response = response != null ? response : reader.takeEnd();
    } catch (IOException e) {
      return REFUSED;
    }
    String body = new String(response.body(), ISO_8859_1);
    return describe(response.status(), response.etag(), response.resumes(), body);
  }

  private static String describe(int status, String etag, boolean resumes, String body) {
    return status + " " + etag + " " + resumes + " " + body;
  }

  private static void require(String expected, String found) {
    if (!expected.equals(found)) {
      throw new AssertionError("expected " + expected + ", found " + found);
    }
  }
}
