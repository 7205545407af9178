package coord;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

/** Knows for how long a grant is safe, and warns once before that ends. */
final class Lease {

  // Timers stand still during a suspend, so the clocks are read at least so often.
  private static final long CLOCK_INTERVAL = Duration.ofMillis(100).toNanos();

  final CompletableFuture<Loss> warning = new CompletableFuture<>();
  final CompletableFuture<Void> ending = new CompletableFuture<>();
  final CountDownLatch over = new CountDownLatch(1); // opens at the loss or the end

  private final String path;
  private final long ttl;
  private final long margin;
  private Moment until;
  private Moment heard = Moment.now(); // the latest answer of the gateway
  private Loss loss;
  private boolean ended;

  Lease(String path, LockOptions options, Moment until) {
    this.path = path;
    this.ttl = options.ttl.toNanos();
    this.margin = options.margin().toNanos();
    this.until = until;
  }

  /** Warns if that is due, and returns the remaining nanoseconds. */
  synchronized long check() {
    long left = ended ? 0 : Math.max(until.remainingNanos(), 0);
    if (left > margin) {
      return left;
    }
    // The gateway answers within a sixth of the ttl.
    if (-heard.remainingNanos() > ttl / 5) {
      warn(
        Loss.Reason.GATEWAY_SILENT,
        "the gateway has not answered in time, or this process was paused"
      );
    } else {
      warn(Loss.Reason.CELL_SILENT, "the gateway does not hear from the cell");
    }
    return left;
  }

  /** Checks now and then, until the loss or the end. */
  synchronized void watchClocks() {
    long left = check();
    if (loss == null && !ended) {
      Threads.schedule(Math.min(left - margin, CLOCK_INTERVAL), this::watchClocks);
    }
  }

  /** Keeps the first reason. */
  synchronized void warn(Loss.Reason reason, String text) {
    if (loss == null && !ended) {
      Loss first = new Loss(path, reason, text);
      loss = first;
      over.countDown();
      // The application's callbacks must delay neither renewals nor other warnings.
      Threads.POOL.execute(() -> warning.complete(first));
      Threads.POOL.execute(() -> ending.complete(null));
    }
  }

  /** Takes the answer to a renewal. A warning that was due comes first. */
  synchronized void extend(Moment promised) {
    check();
    heard = Moment.now();
    if (loss == null && promised.remainingNanos() > until.remainingNanos()) {
      until = promised;
    }
  }

  /** Returns null while there is none. */
  synchronized Loss loss() {
    check();
    return loss;
  }

  /** Returns false if it had ended before. */
  synchronized boolean end() {
    check();
    boolean first = !ended;
    ended = true;
    over.countDown();
    return first;
  }
}
