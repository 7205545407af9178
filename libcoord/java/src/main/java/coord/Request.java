package coord;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.time.Duration;

/** An HTTP request. Its target and headers are ASCII without line breaks. */
final class Request {

  private final StringBuilder head = new StringBuilder();
  private byte[] body = {};
  final Duration timeout;

  Request(String method, String target, Duration timeout) {
    head.append(method).append(' ').append(target).append(" HTTP/1.1\r\n");
    this.timeout = timeout;
  }

  Request header(String name, String value) {
    head.append(name).append(": ").append(value).append("\r\n");
    return this;
  }

  Request body(byte[] content) {
    body = content;
    return this;
  }

  ByteBuffer encode() {
    StringBuilder text = new StringBuilder(head).append("Content-Length: ").append(body.length);
    byte[] bytes = text.append("\r\n\r\n").toString().getBytes(ISO_8859_1);
    return ByteBuffer.allocate(bytes.length + body.length).put(bytes).put(body).flip();
  }
}
