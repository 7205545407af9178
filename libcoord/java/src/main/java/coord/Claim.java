package coord;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;

/**
 * One attempt to hold a lock. The {@link Loop} creates, renews and releases it, so neither an
 * interrupt of the caller nor the work can disturb that.
 */
final class Claim {

  // A caller waits so long for the end of its claim, which then goes on in the background.
  static final Duration RELEASE_WAIT = Duration.ofSeconds(3);
  static final Duration GIVE_UP_WAIT = Duration.ofMillis(500);
  // A lock that is released sooner costs no renewal.
  private static final Duration FIRST_RENEWAL = Duration.ofMillis(50);

  /** The gateway's report on a claim. */
  private record Answer(String state, Moment until, long token, JsonObject fields) {
    boolean isLost() {
      return state.equals("lost");
    }

    String text(String name, String otherwise) {
      return Objects.requireNonNullElse(Gateway.text(fields, name), otherwise);
    }

    String explanation() {
      return text("text", "the gateway gives no reason");
    }
  }

  private final Cell cell;
  private final String path;
  private final LockOptions options;
  private final Consumer<Claim> settle;

  // The loop sets them before it calls settle.
  private String target; // null without an id
  private Grant grant;
  private CoordException failure;

  // Only the loop uses these.
  private boolean isCreated; // the first request has ended
  private Lease lease;
  private Backoff pauses = new Backoff();
  private Runnable ended; // null until the claim is ending
  private long expiry; // of the attempts to release it

  private Claim(Cell cell, String path, LockOptions options, Consumer<Claim> settle) {
    this.cell = cell;
    this.path = path;
    this.options = options;
    this.settle = settle;
  }

  /** Calls {@code settle} when the claim is granted or has failed, unless it ends before. */
  static Claim start(
    Cell cell,
    String path,
    LockOptions options,
    String body,
    Consumer<Claim> settle
  ) {
    Claim claim = new Claim(cell, path, options, settle);
    Threads.LOOP.execute(() -> claim.create(body));
    return claim;
  }

  boolean hasId() {
    return target != null;
  }

  /** Returns the grant of a claim that is settled. If it throws, the claim has ended. */
  Grant grant() {
    if (failure == null) {
      return grant;
    }
    end(GIVE_UP_WAIT);
    // A new exception has the caller's stack.
    throw new CoordException(failure.code(), failure.getMessage(), failure.getCause());
  }

  /** Releases the lock or leaves its queue, and waits at most so long for that. Call it once. */
  void end(Duration wait) {
    CountDownLatch done = cell.beginCleanUp();
    Threads.LOOP.execute(() -> {
      ended = () -> cell.endCleanUp(done);
      if (lease != null) {
        lease.end();
      }
      if (isCreated) {
        release();
      }
    });
    Threads.awaitUninterruptibly(done, wait);
  }

  /** This request is never cancelled: only its answer has the id that ends the claim. */
  private void create(String body) {
    Request request = cell.gateway
      .request("POST", "/v1/locks", options.ttl.plusSeconds(2))
      .header("Content-Type", "application/json")
      .header("Prefer", "respond-async")
      .body(body.getBytes(UTF_8));
    ask(
      request,
      answer -> {
        target = "/v1/locks/" + Gateway.encode(answer.text("id", ""));
        created(() -> await(answer));
      },
      refusal -> created(() -> fail(refusal))
    );
  }

  private void created(Runnable next) {
    isCreated = true;
    if (ended != null) {
      release();
    } else {
      next.run();
    }
  }

  private void ask(Request request, Consumer<Answer> answered, Consumer<CoordException> failed) {
    Moment sent = Moment.now(); // before the request, because its answer may come late
    cell.gateway.sendInLoop(request, (response, unreachable) -> {
      Answer answer = response != null ? answerOf(response.json(), sent) : null;
      if (answer == null) {
        failed.accept(response != null ? cell.gateway.refusal(path, response) : unreachable);
        return;
      }
      cell.gateway.heard(response);
      answered.accept(answer);
    });
  }

  /** Returns null if the fields are not a gateway's. */
  private static Answer answerOf(JsonObject fields, Moment sent) {
    String state = Gateway.text(fields, "state");
    try {
      long safeMillis = Long.parseLong(Gateway.text(fields, "safe_ms"));
      long token = Long.parseUnsignedLong(
        Objects.requireNonNullElse(Gateway.text(fields, "token"), "0")
      );
      return state != null && fields.has("id")
        ? new Answer(state, sent.plusMillis(safeMillis), token, fields)
        : null;
    } catch (NumberFormatException e) {
      return null;
    }
  }

  private void fail(CoordException cause) {
    failure = cause;
    settle.accept(this);
  }

  /** Renews the claim until it is held for longer than the margin. */
  private void await(Answer answer) {
    long spare = answer.until().remainingNanos() - options.margin().toNanos();
    if (answer.isLost()) {
      fail(
        new CoordException(
          answer.text("error", CoordException.UNAVAILABLE),
          "\"" + path + "\": the claim has ended: " + answer.explanation()
        )
      );
    } else if (answer.state().equals("held") && spare > 0) {
      lease = new Lease(path, options, answer.until());
      grant = new Grant(
        () -> end(RELEASE_WAIT),
        lease,
        answer.token(),
        answer.text("sequencer", "")
      );
      Threads.LOOP.schedule(Math.min(FIRST_RENEWAL.toNanos(), spare), () -> {
        lease.watchClocks();
        renew(answer.state());
      });
      settle.accept(this);
    } else {
      renew(answer.state());
    }
  }

  /** Renews the grant until the work has ended, also after a warning. */
  private void keep(Answer answer) {
    if (answer.isLost()) {
      lease.warn(Loss.Reason.of(answer.text("reason", "")), answer.explanation());
    } else {
      lease.extend(answer.until());
      renew(answer.state());
    }
  }

  /**
   * The gateway holds the answer back for up to a sixth of the ttl while the state is the one seen.
   * A repetition has seen null, and asks for it at once.
   */
  private void renew(String seen) {
    if (ended == null) {
      String query = seen != null ? "?seen=".concat(Gateway.encode(seen)) : "";
      ask(
        cell.gateway.request("POST", target.concat(query), options.ttl.dividedBy(4)),
        this::renewed,
        this::renewalFailed
      );
    }
  }

  private void renewed(Answer answer) {
    if (ended != null) {
      return;
    }
    pauses = new Backoff();
    if (lease == null) {
      await(answer);
    } else {
      keep(answer);
    }
  }

  private void renewalFailed(CoordException cause) {
    if (ended != null) {
      return;
    }
    if (lease == null && (options.isTry() || !cause.isTemporary())) {
      fail(cause);
      return;
    }
    cell.report(cause);
    Threads.LOOP.schedule(pause(options.ttl.dividedBy(10)), () -> renew(null));
  }

  /** It is short if the gateway comes back with the claim. */
  private long pause(Duration limit) {
    boolean isShort = cell.gateway.resumes() && Backoff.RESTART_PAUSE.compareTo(limit) < 0;
    return pauses.nextNanos(isShort ? Backoff.RESTART_PAUSE : limit);
  }

  /** Gives up when the claim has expired anyway, or is gone with its gateway. */
  private void release() {
    pauses = new Backoff();
    expiry = System.nanoTime() + options.ttl.toNanos();
    delete();
  }

  private void delete() {
    if (target == null || expiry - System.nanoTime() <= 0) {
      ended.run();
      return;
    }
    Request request = cell.gateway.request("DELETE", target, RELEASE_WAIT);
    if (!options.awaitsRelease) {
      request.header("Prefer", "respond-async");
    }
    cell.gateway.sendInLoop(request, this::deleted);
  }

  private void deleted(Gateway.Response response, CoordException unreachable) {
    if (response != null && (response.status() == 204 || response.status() == 410)) {
      ended.run();
      return;
    }
    CoordException cause = response != null ? cell.gateway.refusal(path, response) : unreachable;
    cell.report(cause);
    if ((cause.isUnsent() && !cell.gateway.resumes()) || !cause.isTemporary()) {
      ended.run();
    } else {
      Threads.LOOP.schedule(pause(Backoff.MAX_PAUSE), this::delete);
    }
  }
}
