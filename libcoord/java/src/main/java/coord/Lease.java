package coord;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

/** Knows for how long a grant is safe, and warns once before that ends. */
final class Lease {

  // Timers stand still during a suspend, so the clocks are read at least so often.
  private static final long CLOCK_INTERVAL = Duration.ofMillis(100).toNanos();
  private static final List<Lease> WATCHED = new ArrayList<>(); // only the loop uses it

  final CompletableFuture<Loss> warning = new CompletableFuture<>();
  final CompletableFuture<Void> ending = new CompletableFuture<>();
  final CountDownLatch over = new CountDownLatch(1); // opens at the loss or the end
  final CountDownLatch told = new CountDownLatch(2); // opens when the callbacks of a loss have run

  private final String path;
  private final long ttl;
  private final long margin;
  private Moment until;
  private Moment heard = Moment.now(); // the latest answer of the gateway
  private Loss loss;
  private boolean ended;
  private boolean muted;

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

  /** Has the {@link Loop}, which is the caller, check it until the loss or the end. */
  void watchClocks() {
    if (isStillHeld() && WATCHED.add(this) && WATCHED.size() == 1) {
      Threads.LOOP.schedule(CLOCK_INTERVAL, Lease::checkAll);
    }
  }

  private static void checkAll() {
    WATCHED.removeIf(lease -> !lease.isStillHeld());
    if (!WATCHED.isEmpty()) {
      Threads.LOOP.schedule(CLOCK_INTERVAL, Lease::checkAll);
    }
  }

  /** Checks it, and sets a timer if the warning is due before the next round. */
  private synchronized boolean isStillHeld() {
    long spare = check() - margin;
    if (spare > 0 && spare < CLOCK_INTERVAL) {
      Threads.LOOP.schedule(spare, this::check);
    }
    return loss == null && !ended;
  }

  void warn(Loss.Reason reason, String text) {
    warn(new Loss(path, reason, text));
  }

  /** Keeps the first reason. */
  synchronized void warn(Loss first) {
    if (loss == null && !ended) {
      loss = first;
      over.countDown();
      if (!muted) {
        tell(() -> warning.complete(first));
        tell(() -> ending.complete(null));
      }
    }
  }

  /** Keeps a later loss from the callbacks. A warning that was due comes first. */
  synchronized void mute() {
    check();
    muted = true;
  }

  /** The application's callbacks must not delay renewals. */
  private void tell(Runnable completion) {
    Threads.WARNINGS.execute(() -> {
      completion.run();
      told.countDown();
    });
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
