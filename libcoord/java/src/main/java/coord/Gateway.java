package coord;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.UnresolvedAddressException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The connections to a gateway. Their number has no limit, so no request waits for another. */
final class Gateway {

  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);
  private static final Pattern ETAG = Pattern.compile("(?:W/)?\"(\\d{1,20})\"");

  record Response(int status, String etag, byte[] body) {
    /** Is empty if the body is not a JSON object. */
    JsonObject json() {
      try {
        JsonElement parsed = JsonParser.parseString(new String(body, UTF_8));
        return parsed.isJsonObject() ? parsed.getAsJsonObject() : new JsonObject();
      } catch (JsonParseException e) {
        return new JsonObject();
      }
    }

    /** Whether the ETag is a gateway's for something that exists. A proxy may have added W/. */
    boolean isTagged() {
      return ETAG.matcher(etag).matches() && !etag.endsWith("\"0\"");
    }

    long generation() {
      Matcher digits = ETAG.matcher(etag);
      return digits.matches() ? Long.parseUnsignedLong(digits.group(1)) : 0;
    }
  }

  private final String address;
  private final String base;
  private final String token; // may be null
  // Only its blocking send is used. The asynchronous one completes in the common pool, which the
  // application's work can fill.
  private final HttpClient client = HttpClient.newBuilder()
    .version(HttpClient.Version.HTTP_1_1)
    .proxy(HttpClient.Builder.NO_PROXY)
    .connectTimeout(CONNECT_TIMEOUT)
    .executor(Runnable::run)
    .build();

  Gateway(String address, Path tokenFile) {
    this.address = address;
    this.base = baseOf(address);
    this.token = tokenFile != null ? readToken(tokenFile) : null;
  }

  private static String baseOf(String address) {
    if (address.startsWith("unix:")) {
      throw invalid(
        "the gateway's address \"" +
        address +
        "\" is a UNIX socket, which Java's HTTP client cannot reach"
      );
    }
    String base = (address.contains("://") ? address : "http://" + address).replaceFirst("/$", "");
    String wrong = "the gateway's address \"" + address + "\" is not an HTTP URL or HOST:PORT";
    try {
      URI uri = new URI(base);
      if (uri.getHost() == null || uri.getPort() > 65535 || !base.matches("https?://[^?#@]*")) {
        throw invalid(wrong);
      }
      return base;
    } catch (URISyntaxException e) {
      throw new CoordException(CoordException.INVALID, wrong, e);
    }
  }

  private static String readToken(Path file) {
    try {
      String token = Files.readString(file, ISO_8859_1).strip();
      if (!token.matches("[!-~]+")) {
        throw invalid("the token file " + file + " must have one word of printable ASCII");
      }
      return token;
    } catch (IOException e) {
      throw new CoordException(CoordException.INVALID, "cannot read the token file: " + e, e);
    }
  }

  private static CoordException invalid(String message) {
    return new CoordException(CoordException.INVALID, message);
  }

  /** Refuses half of a surrogate pair, which UTF-8 would turn into another character. */
  static void checkText(String name, String text) {
    if (!UTF_8.newEncoder().canEncode(text)) {
      throw invalid(name + ": must be a well-formed string");
    }
  }

  /** The gateway checks the rest. */
  static void checkPath(String path) {
    checkText("path", path);
    if (!path.startsWith("/")) {
      throw invalid("\"" + path + "\": path: must begin with a slash");
    }
  }

  static String encode(String text) {
    return URLEncoder.encode(text, UTF_8).replace("+", "%20");
  }

  /** Returns null if the object has no such string. */
  static String text(JsonObject object, String name) {
    JsonElement value = object.get(name);
    return value != null && value.isJsonPrimitive() ? value.getAsString() : null;
  }

  HttpRequest.Builder request(String target) {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(base + target));
    return token != null ? request.header("Authorization", "Bearer " + token) : request;
  }

  /** Makes one request, and returns its answer whatever the status. */
  Response send(HttpRequest.Builder request, Duration timeout) throws InterruptedException {
    try {
      HttpResponse<byte[]> response = client.send(request.timeout(timeout).build(), info ->
        new TimedBody(timeout)
      );
      return new Response(
        response.statusCode(),
        response.headers().firstValue("ETag").orElse(""),
        response.body()
      );
    } catch (IOException e) {
      throw new CoordException(
        CoordException.UNREACHABLE,
        "no answer from the gateway at " + address + ": " + describe(e),
        e
      );
    }
  }

  /** A ConnectException often has no message. */
  private static String describe(IOException failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof UnresolvedAddressException) {
        return "unknown host";
      }
    }
    if (failure.getMessage() != null) {
      return failure.getMessage();
    }
    return failure instanceof ConnectException ? "connection refused" : failure.toString();
  }

  /** Returns the error that an unexpected answer stands for. */
  CoordException refusal(String path, Response response) {
    JsonObject body = response.json();
    String code = text(body, "error");
    if (code == null || text(body, "text") == null) {
      return new CoordException(
        CoordException.UNREACHABLE,
        "the answer from " +
        address +
        " is not a Coord gateway's (HTTP status " +
        response.status() +
        ")"
      );
    }
    String cause = response.status() == 401
      ? "the gateway refuses the token; set COORD_GATEWAY_TOKEN_FILE to a copy of its --token-file"
      : text(body, "text");
    return new CoordException(code, "\"" + path + "\": " + cause);
  }
}
