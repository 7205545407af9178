package coord;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import java.time.Duration;

/** The requests on kept locks. */
final class KeptLocks {

  // The gateway's limit for one request. A longer wait joins the queue again.
  private static final Duration MAX_WAIT = Duration.ofSeconds(50);

  private KeptLocks() {}

  static Kept take(Cell cell, String path, Duration duration, LockOptions options)
    throws InterruptedException {
    Gateway.checkPath(path);
    JsonObject body = options.fields();
    body.addProperty("path", path);
    body.addProperty("keep_ms", duration.toMillis());
    if (options.isTry()) {
      return takeWithin(cell, path, body, 0);
    }
    long end = System.nanoTime() + options.maxWait.toNanos();
    do {
      long left = Math.max(Duration.ofNanos(end - System.nanoTime()).toMillis(), 0) + 1;
      try {
        return takeWithin(cell, path, body, Math.min(left, MAX_WAIT.toMillis()));
      } catch (CoordException e) {
        if (!e.code().equals(CoordException.LOCK_HELD)) {
          throw e;
        }
      }
    } while (end - System.nanoTime() > 0);
    throw new CoordException(
      CoordException.TIMEOUT,
      "\"" + path + "\": the lock was not granted in time"
    );
  }

  private static Kept takeWithin(Cell cell, String path, JsonObject body, long waitMillis)
    throws InterruptedException {
    body.addProperty("wait_ms", waitMillis);
    Request request = cell.gateway
      .request("POST", "/v1/kept", View.CALL_TIMEOUT.plusMillis(waitMillis))
      .header("Content-Type", "application/json")
      .body(body.toString().getBytes(UTF_8));
    JsonObject answer = cell.change(path, request, KeptLocks::isGrant).json();
    return new Kept(answer.get("token").getAsLong(), Gateway.text(answer, "sequencer"));
  }

  static void renew(Cell cell, String sequencer, Duration duration) throws InterruptedException {
    String target = target(sequencer) + "&keep_ms=" + duration.toMillis();
    Request request = cell.gateway.request("POST", target, View.CALL_TIMEOUT);
    cell.change(sequencer, request, KeptLocks::isGrant);
  }

  static void release(Cell cell, String sequencer) throws InterruptedException {
    Request request = cell.gateway.request("DELETE", target(sequencer), View.CALL_TIMEOUT);
    cell.change(sequencer, request, response -> response.status() == 204);
  }

  private static String target(String sequencer) {
    return "/v1/kept?sequencer=" + Gateway.encode(sequencer);
  }

  private static boolean isGrant(Gateway.Response response) {
    JsonObject body = response.json();
    return response.status() == 200 && body.has("token") && body.has("sequencer");
  }
}
