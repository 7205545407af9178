package coord;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertNull;
import static org.junit.Assert.assertThrows;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.Test;

/** The gateway always sends a length. A proxy may use the other framings. */
public class ResponseReaderTest {

  private static final String OK = "HTTP/1.1 200 OK\r\netag: \"7\"\r\n";

  private static Gateway.Response read(ResponseReader reader, String text, int piece)
    throws IOException {
    Gateway.Response response = null;
    for (int at = 0; at < text.length(); at += piece) {
      assertNull(response);
      String part = text.substring(at, Math.min(at + piece, text.length()));
      response = reader.take(ByteBuffer.wrap(part.getBytes(ISO_8859_1)));
    }
    return response != null ? response : reader.takeEnd();
  }

  private static void assertReads(String text, String body, boolean isReusable) throws IOException {
    for (int piece = 1; piece <= text.length(); piece++) {
      ResponseReader reader = new ResponseReader();
      Gateway.Response response = read(reader, text, piece);
      assertEquals(body, new String(response.body(), ISO_8859_1));
      assertEquals(7, response.generation());
      assertEquals(isReusable, reader.isReusable());
    }
  }

  @Test
  public void everyFramingArrivesInPiecesOfAnySize() throws IOException {
    assertReads(OK + "Content-Length: 4\r\n\r\na\r\nb", "a\r\nb", true);
    assertReads(OK + "Connection: close\r\nContent-Length: 0\r\n\r\n", "", false);
    assertReads(OK + "\r\nuntil the end", "until the end", false);
    assertReads("HTTP/1.1 100 Continue\r\n\r\n" + OK + "Content-Length: 1\r\n\r\na", "a", true);
    assertReads(OK.replace("200", "304") + "Content-Length: 9\r\n\r\n", "", true);
    assertReads(
      OK + "Transfer-Encoding: chunked\r\n\r\n1;x=y\r\na\r\nA\r\n0123456789\r\n0\r\nA: b\r\n\r\n",
      "a0123456789",
      true
    );
  }

  @Test
  public void incompleteOrInvalidAnswerFails() {
    for (String text : List.of(
      "",
      "SSH-2.0-OpenSSH\r\n",
      OK + "Content-Length: 2\r\n\r\na",
      OK + "Content-Length: -1\r\n\r\n",
      OK + "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
      OK + "Transfer-Encoding: chunked\r\n\r\nz\r\n",
      OK + "x".repeat(70_000) + "\r\n\r\n"
    )) {
      assertThrows(IOException.class, () -> read(new ResponseReader(), text, 1000));
    }
  }
}
