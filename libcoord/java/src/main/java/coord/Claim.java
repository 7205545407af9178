package coord;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import com.google.gson.JsonObject;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;

/**
 * One attempt to hold a lock. Its own thread creates and renews it, so neither an interrupt of the
 * caller nor the work can disturb that.
 */
final class Claim {

  // A caller waits so long for the end of its claim, which then goes on in the background.
  private static final Duration RELEASE_WAIT = Duration.ofSeconds(3);
  static final Duration GIVE_UP_WAIT = Duration.ofMillis(500);
  // A lock that is released sooner costs no renewal.
  private static final Duration FIRST_RENEWAL = Duration.ofMillis(50);

  /** The gateway's report on a claim. */
  private record Answer(String state, Moment until, JsonObject fields) {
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
  private final CompletableFuture<String> target = new CompletableFuture<>(); // null without an id
  private final CompletableFuture<Grant> grant = new CompletableFuture<>();
  private final CountDownLatch ending = new CountDownLatch(1);

  private Claim(Cell cell, String path, LockOptions options) {
    this.cell = cell;
    this.path = path;
    this.options = options;
  }

  /** Calls {@code settle} when the claim is granted or has failed. */
  static Claim start(
    Cell cell,
    String path,
    LockOptions options,
    String body,
    Consumer<Claim> settle
  ) {
    Claim claim = new Claim(cell, path, options);
    claim.grant.whenComplete((grant, failure) -> settle.accept(claim));
    Threads.POOL.execute(() -> claim.run(body));
    return claim;
  }

  boolean hasId() {
    return target.getNow(null) != null;
  }

  /** Returns the grant of a claim that is settled. If it throws, the claim has ended. */
  Grant grant() {
    try {
      return grant.join();
    } catch (CompletionException e) {
      end(GIVE_UP_WAIT);
      if (e.getCause() instanceof CoordException failure) {
        // A new exception has the caller's stack.
        throw new CoordException(failure.code(), failure.getMessage(), failure.getCause());
      }
      throw e;
    }
  }

  /** Releases the lock or leaves its queue. */
  void end(Duration wait) {
    ending.countDown();
    Threads.awaitUninterruptibly(cell.cleanUp(this::release), wait);
  }

  /** Like {@link #end}. The first attempt runs in the caller's thread, which is faster. */
  void unlock() {
    long began = System.nanoTime();
    ending.countDown();
    try {
      if (!Thread.currentThread().isInterrupted() && delete()) {
        return;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    end(RELEASE_WAIT.minusNanos(System.nanoTime() - began));
  }

  private void run(String body) {
    try {
      // This request is never cancelled: only its answer has the id that ends the claim.
      Answer answer = ask(
        cell.gateway
          .request("/v1/locks")
          .header("Content-Type", "application/json")
          .header("Prefer", "respond-async")
          .POST(BodyPublishers.ofString(body)),
        options.ttl.plusSeconds(2)
      );
      target.complete("/v1/locks/" + Gateway.encode(answer.text("id", "")));
      answer = awaitHeld(answer);
      if (answer != null) {
        keep(answer);
      }
    } catch (InterruptedException | RuntimeException e) {
      target.complete(null);
      grant.completeExceptionally(e);
    }
  }

  private Answer ask(HttpRequest.Builder request, Duration timeout) throws InterruptedException {
    Moment sent = Moment.now(); // before the request, because its answer may come late
    Gateway.Response response = cell.gateway.send(request, timeout);
    JsonObject fields = response.json();
    if (!fields.has("id") || !fields.has("state") || !fields.has("safe_ms")) {
      throw cell.gateway.refusal(path, response);
    }
    return new Answer(
      fields.get("state").getAsString(),
      sent.plusMillis(fields.get("safe_ms").getAsLong()),
      fields
    );
  }

  /** Renews the claim until it is held for longer than the margin. Returns null if it ends first. */
  private Answer awaitHeld(Answer first) throws InterruptedException {
    Answer answer = first;
    while (
      answer != null &&
      !(answer.state().equals("held") &&
        answer.until().remainingNanos() > options.margin().toNanos())
    ) {
      if (answer.isLost()) {
        throw new CoordException(
          answer.text("error", CoordException.UNAVAILABLE),
          "\"" + path + "\": the claim has ended: " + answer.explanation()
        );
      }
      answer = renew(answer.state());
    }
    return answer;
  }

  /** Hands out the grant, and renews it until the work has ended, also after a warning. */
  private void keep(Answer granted) throws InterruptedException {
    Lease lease = new Lease(path, options, granted.until());
    grant.complete(
      new Grant(
        this,
        lease,
        granted.fields().get("token").getAsLong(),
        granted.text("sequencer", "")
      )
    );
    if (
      ending.await(
        Math.min(FIRST_RENEWAL.toNanos(), lease.check() - options.margin().toNanos()),
        NANOSECONDS
      )
    ) {
      return;
    }
    lease.watchClocks();
    for (Answer answer = renew(granted.state()); answer != null; answer = renew(answer.state())) {
      if (answer.isLost()) {
        lease.warn(Loss.Reason.of(answer.text("reason", "")), answer.explanation());
        return;
      }
      lease.extend(answer.until());
    }
  }

  /**
   * Returns the next answer, or null once the claim is ending. The gateway holds the answer back
   * for up to a sixth of the ttl while the state is the one seen. A repetition asks for it at once.
   */
  private Answer renew(String seen) throws InterruptedException {
    Backoff pauses = new Backoff(options.ttl.dividedBy(10));
    for (String query = "?seen=" + Gateway.encode(seen); ending.getCount() > 0; query = "") {
      try {
        return ask(
          cell.gateway.request(target.join() + query).POST(BodyPublishers.noBody()),
          options.ttl.dividedBy(4)
        );
      } catch (CoordException e) {
        if (!grant.isDone() && (options.isTry() || !e.isTemporary())) {
          throw e;
        }
        cell.report(e);
      }
      ending.await(pauses.nextNanos(), NANOSECONDS);
    }
    return null;
  }

  /** Gives up when the claim has expired anyway, or its gateway is gone. */
  private void release() {
    if (target.join() == null) {
      return;
    }
    Backoff pauses = new Backoff(Backoff.MAX_PAUSE);
    long expiry = System.nanoTime() + options.ttl.toNanos();
    try {
      while (expiry - System.nanoTime() > 0 && !delete()) {
        NANOSECONDS.sleep(pauses.nextNanos());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns false if another attempt may help. */
  private boolean delete() throws InterruptedException {
    try {
      Gateway.Response response = cell.gateway.send(
        cell.gateway.request(target.join()).DELETE(),
        RELEASE_WAIT
      );
      if (response.status() == 204 || response.status() == 410) {
        return true;
      }
      throw cell.gateway.refusal(path, response);
    } catch (CoordException e) {
      cell.report(e);
      return e.isUnsent() || !e.isTemporary();
    }
  }
}
