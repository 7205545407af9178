package coord;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.Locale;

/** Reads one answer from the pieces in which it arrives (RFC 9112). A proxy may use any framing. */
final class ResponseReader {

  private static final int MAX_LINE_BYTES = 64 << 10;
  private static final int MAX_BODY_BYTES = 32 << 20; // above the largest listing
  private static final int STATUS_START = "HTTP/1.1 ".length();

  private enum Part {
    STATUS,
    HEADER,
    BODY,
    BODY_UNTIL_CLOSE,
    CHUNK_SIZE,
    CHUNK,
    CHUNK_END,
    TRAILER,
    DONE,
  }

  private final ByteArrayOutputStream body = new ByteArrayOutputStream();
  private final StringBuilder line = new StringBuilder();
  private Part part = Part.STATUS;
  private int status;
  private String etag = "";
  private int left = -1; // of the body or chunk; -1: unknown
  private boolean isChunked;
  private boolean resumes;
  private boolean closes;

  /** Returns the answer, or null while it is incomplete. The buffer has an array. */
  Gateway.Response take(ByteBuffer bytes) throws IOException {
    while (part != Part.DONE && bytes.hasRemaining()) {
      if (part == Part.BODY || part == Part.CHUNK || part == Part.BODY_UNTIL_CLOSE) {
        takeContent(bytes);
      } else if (takeLine(bytes)) {
        parse(line.toString().trim());
        line.setLength(0);
      }
    }
    closes |= bytes.hasRemaining();
    return part == Part.DONE ? response() : null;
  }

  /** The connection was closed. */
  Gateway.Response takeEnd() throws EOFException {
    if (part != Part.BODY_UNTIL_CLOSE) {
      throw new EOFException("the connection was closed");
    }
    return response();
  }

  /** Whether the connection can carry another request after this answer. */
  boolean isReusable() {
    return part == Part.DONE && !closes;
  }

  private Gateway.Response response() {
    return new Gateway.Response(status, etag, body.toByteArray(), resumes);
  }

  private boolean takeLine(ByteBuffer bytes) throws ProtocolException {
    int start = bytes.position();
    boolean isWhole = false;
    while (!isWhole && bytes.hasRemaining()) {
      isWhole = bytes.get() == '\n';
    }
    line.append(new String(bytes.array(), start, bytes.position() - start, ISO_8859_1));
    if (line.length() > MAX_LINE_BYTES) {
      throw new ProtocolException("a header of the answer is too long");
    }
    return isWhole;
  }

  private void takeContent(ByteBuffer bytes) throws ProtocolException {
    int count = left < 0 ? bytes.remaining() : Math.min(left, bytes.remaining());
    if (body.size() + count > MAX_BODY_BYTES) {
      throw new ProtocolException("the answer is too large");
    }
    body.write(bytes.array(), bytes.position(), count);
    bytes.position(bytes.position() + count);
    if (left == count) {
      part = part == Part.CHUNK ? Part.CHUNK_END : Part.DONE;
    }
    left -= left < 0 ? 0 : count;
  }

  private void parse(String text) throws ProtocolException {
    switch (part) {
      case STATUS -> parseStatus(text);
      case HEADER -> parseHeader(text);
      case CHUNK_SIZE -> {
        left = number(text.split(";", 2)[0].trim(), 16);
        part = left == 0 ? Part.TRAILER : Part.CHUNK;
      }
      case CHUNK_END -> part = Part.CHUNK_SIZE;
      default -> part = text.isEmpty() ? Part.DONE : Part.TRAILER;
    }
  }

  private void parseStatus(String text) throws ProtocolException {
    if (!text.startsWith("HTTP/1.") || text.length() < STATUS_START + 3) {
      throw new ProtocolException("the answer is not HTTP");
    }
    status = number(text.substring(STATUS_START, STATUS_START + 3), 10);
    closes = text.startsWith("HTTP/1.0");
    part = Part.HEADER;
  }

  private void parseHeader(String text) throws ProtocolException {
    if (text.isEmpty()) {
      part = afterHeaders();
      return;
    }
    int colon = text.indexOf(':');
    String name = text.substring(0, Math.max(colon, 0));
    String value = text.substring(colon + 1).trim();
    if (name.equalsIgnoreCase("Content-Length")) {
      left = number(value, 10);
    } else if (name.equalsIgnoreCase("Transfer-Encoding")) {
      isChunked = value.toLowerCase(Locale.ROOT).endsWith("chunked");
    } else if (name.equalsIgnoreCase("Connection")) {
      closes |= value.toLowerCase(Locale.ROOT).contains("close");
    } else if (name.equalsIgnoreCase("ETag")) {
      etag = value;
    } else if (name.equalsIgnoreCase("Coord-Resumes")) {
      resumes = value.equals("true");
    }
  }

  private Part afterHeaders() {
    if (status < 200) {
      return Part.STATUS;
    } else if (status == 204 || status == 304) {
      return Part.DONE;
    } else if (isChunked) {
      return Part.CHUNK_SIZE;
    }
    return left < 0 ? Part.BODY_UNTIL_CLOSE : left == 0 ? Part.DONE : Part.BODY;
  }

  private static int number(String text, int radix) throws ProtocolException {
    try {
      int number = Integer.parseInt(text, radix);
      if (number < 0) {
        throw new NumberFormatException();
      }
      return number;
    } catch (NumberFormatException e) {
      throw new ProtocolException("the answer has an invalid number");
    }
  }
}
