package coord;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Sends requests to a gateway, and knows what its answers have shown. */
final class Gateway {

  private static final Pattern ETAG = Pattern.compile("(?:W/)?\"(\\d{1,20})\"");

  record Response(int status, String etag, byte[] body, boolean resumes) {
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
  private final URI base;
  private final String token; // may be null
  private final Pool pool;
  private volatile boolean wasReached;
  private volatile boolean resumes;

  Gateway(String address, Path tokenFile) {
    this.address = address;
    this.base = baseOf(address);
    this.token = tokenFile != null ? readToken(tokenFile) : null;
    this.pool = new Pool(base);
    Threads.start();
  }

  private static URI baseOf(String address) {
    if (address.startsWith("unix:")) {
      throw invalid(
        "the gateway's address \"" +
        address +
        "\" is a UNIX socket, which the client for Java cannot reach"
      );
    }
    String base = (address.contains("://") ? address : "http://" + address).replaceFirst("/$", "");
    String wrong = "the gateway's address \"" + address + "\" is not an HTTP URL or HOST:PORT";
    try {
      URI uri = new URI(base);
      if (!Pool.isAuthority(uri.getRawAuthority()) || !base.matches("https?://[^?#@]*")) {
        throw invalid(wrong);
      }
      return URI.create(uri.toASCIIString());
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

  /** A proxy would resolve "..", and so name another node. The gateway checks the rest. */
  static void checkPath(String path) {
    checkText("path", path);
    if (!path.startsWith("/")) {
      throw invalid("\"" + path + "\": path: must begin with a slash");
    }
    for (String component : path.substring(1).split("/", -1)) {
      boolean isEmpty = component.isEmpty() && !path.equals("/");
      if (isEmpty || component.equals(".") || component.equals("..")) {
        throw invalid("\"" + path + "\": path: has a component that is empty, '.' or '..'");
      }
    }
  }

  /** What follows the last slash of a route. Proxies refuse or decode an escaped slash. */
  static String encodePath(String path) {
    return encode(path.substring(1)).replace("%2F", "/");
  }

  static String encode(String text) {
    return URLEncoder.encode(text, UTF_8).replace("+", "%20");
  }

  /** Returns null if the object has no such string. */
  static String text(JsonObject object, String name) {
    JsonElement value = object.get(name);
    return value != null && value.isJsonPrimitive() ? value.getAsString() : null;
  }

  /** Notes an answer that is a gateway's. */
  void heard(Response response) {
    wasReached = true;
    resumes = response.resumes();
  }

  boolean wasReached() {
    return wasReached;
  }

  /** Whether the latest answer said that the gateway runs with {@code --state-dir}. */
  boolean resumes() {
    return resumes;
  }

  Request request(String method, String target, Duration timeout) {
    Request request = new Request(method, base.getRawPath() + target, timeout).header(
      "Host",
      base.getRawAuthority()
    );
    return token != null ? request.header("Authorization", "Bearer " + token) : request;
  }

  /** See {@link Pool#lookUp}. */
  void lookUp() {
    pool.lookUp();
  }

  /** Makes one request in the {@link Loop}. The result has its answer, whatever the status. */
  void sendInLoop(Request request, BiConsumer<Response, CoordException> then) {
    pool
      .take()
      .send(request.encode(), request.timeout, (response, failure) ->
        then.accept(response, failure != null ? unreachable(failure) : null)
      );
  }

  /** The same in any other thread. An interrupt and the end of the lifetime cancel it. */
  Response send(Request request, Lifetime lifetime) throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    lifetime.check();
    lookUp();
    ByteBuffer bytes = request.encode();
    CompletableFuture<Response> answer = new CompletableFuture<>();
    BiConsumer<Response, IOException> then = (response, failure) -> {
      if (failure != null) {
        answer.completeExceptionally(failure);
      } else {
        answer.complete(response);
      }
    };
    CompletableFuture<Connection> used = new CompletableFuture<>();
    Threads.LOOP.execute(() -> {
      used.complete(pool.take());
      used.join().send(bytes, request.timeout, then);
    });
    Runnable cancel = () -> Threads.LOOP.execute(() -> used.join().cancel(then));
    lifetime.add(cancel);
    try {
      return answer.get();
    } catch (ExecutionException e) {
      lifetime.check();
      throw unreachable(e.getCause());
    } catch (InterruptedException e) {
      cancel.run();
      throw e;
    } finally {
      lifetime.remove(cancel);
    }
  }

  void closeIdleConnections() {
    Threads.LOOP.execute(pool::closeIdle);
  }

  private CoordException unreachable(Throwable failure) {
    String cause = Objects.requireNonNullElse(failure.getMessage(), failure.toString());
    return new CoordException(
      CoordException.UNREACHABLE,
      "no answer from the gateway at " + address + ": " + cause,
      failure
    );
  }

  /** Returns the error that an unexpected answer stands for. */
  CoordException refusal(String path, Response response) {
    JsonObject body = response.json();
    String code = text(body, "error");
    if (code == null || text(body, "text") == null) {
      // Another server may have the gateway's old address, so the next request dials anew.
      closeIdleConnections();
      return new CoordException(
        CoordException.UNREACHABLE,
        "the answer from " +
        address +
        " is not a Coord gateway's (HTTP status " +
        response.status() +
        ")"
      );
    }
    heard(response);
    String cause = response.status() == 401
      ? "the gateway refuses the token; set COORD_GATEWAY_TOKEN_FILE to a copy of its --token-file"
      : text(body, "text");
    return new CoordException(code, "\"" + path + "\": " + cause);
  }
}
