package coord;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Something about a path that can be read and watched.
 *
 * @param decode returns null for an answer that is not a gateway's
 */
record View<T>(String route, T missing, Function<Gateway.Response, T> decode) {
  static final Duration CALL_TIMEOUT = Duration.ofSeconds(30);
  // The gateway then answers even without a change.
  private static final Duration WATCH_WAIT = Duration.ofSeconds(20);

  static final View<Optional<Node>> NODE = new View<>("/v1/nodes/", Optional.empty(), response ->
    Optional.of(new Node(response.body(), response.generation()))
  );
  static final View<List<Child>> CHILDREN = new View<>(
    "/v1/children/",
    List.of(),
    View::childrenOf
  );
  static final View<Optional<Leader>> LEADER = new View<>(
    "/v1/leaders/",
    Optional.empty(),
    View::leaderOf
  );

  record State<T>(T value, String etag) {}

  private static byte[] bytesOf(JsonObject object, String name) {
    String text = Gateway.text(object, name);
    return text != null
      ? text.getBytes(UTF_8)
      : Base64.getDecoder().decode(Gateway.text(object, name + "_base64"));
  }

  private static List<Child> childrenOf(Gateway.Response response) {
    JsonElement array = response.json().get("children");
    if (array == null || !array.isJsonArray()) {
      return null;
    }
    List<Child> children = new ArrayList<>();
    for (JsonElement element : array.getAsJsonArray()) {
      JsonObject child = element.getAsJsonObject();
      Node node = new Node(bytesOf(child, "content"), child.get("content_generation").getAsLong());
      children.add(
        new Child(
          Gateway.text(child, "name"),
          node,
          Boolean.parseBoolean(Gateway.text(child, "held"))
        )
      );
    }
    return List.copyOf(children);
  }

  private static Optional<Leader> leaderOf(Gateway.Response response) {
    JsonObject body = response.json();
    if (!body.has("sequencer")) {
      return null;
    }
    String value = new String(bytesOf(body, "value"), UTF_8);
    return Optional.of(
      new Leader(value, body.get("token").getAsLong(), Gateway.text(body, "sequencer"))
    );
  }

  /** With a known ETag, it waits for another, and returns the known one if nothing has changed. */
  State<T> read(Gateway gateway, String path, String known, Lifetime lifetime)
    throws InterruptedException {
    Gateway.checkPath(path);
    String target = route + Gateway.encodePath(path);
    Request request = known == null
      ? gateway.request("GET", target, CALL_TIMEOUT)
      : gateway
        .request("GET", target + "?wait_ms=" + WATCH_WAIT.toMillis(), CALL_TIMEOUT)
        .header("If-None-Match", known);
    Gateway.Response response = gateway.send(request, lifetime);
    boolean isUnchanged = response.status() == 304 && known != null;
    T value = null;
    if (isUnchanged || (response.status() == 404 && response.etag().equals("\"0\""))) {
      value = missing;
    } else if (response.status() == 200 && response.isTagged()) {
      value = decode.apply(response);
    }
    if (value == null) {
      throw gateway.refusal(path, response);
    }
    gateway.heard(response);
    return new State<>(value, isUnchanged ? known : response.etag());
  }
}
