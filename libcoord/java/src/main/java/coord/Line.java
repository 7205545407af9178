package coord;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Joins the callers that wait for the same lock on the same terms.
 *
 * <p>Its claims belong to no caller: each outcome goes to the oldest one that still waits. In a
 * queue that is longer than its callers' limits, the first caller has nearly always just given up,
 * so a claim of its own would waste the grant. A line never has more claims than callers. The
 * monitor of {@link Cell#lines} guards it.
 */
final class Line {

  // Further callers for the same lock wait in this process, where giving up costs nothing.
  private static final int MAX_CLAIMS = 32;

  /** Only a try has an owner, so that it does not get the refusal of an earlier one. */
  record Key(String body, Duration margin, boolean awaitsRelease, Object owner) {}

  private static final class Caller {

    final CountDownLatch served = new CountDownLatch(1);
    Claim outcome;
  }

  private final Cell cell;
  private final Key key;
  private final String path;
  private final LockOptions options;
  private final Deque<Claim> claims = new ArrayDeque<>();
  private final Deque<Caller> callers = new ArrayDeque<>();
  private boolean reached; // the gateway has answered one of the claims

  private Line(Cell cell, Key key, String path, LockOptions options) {
    this.cell = cell;
    this.key = key;
    this.path = path;
    this.options = options;
  }

  /** Returns a claim that is granted or has failed, or null if the time or the lifetime ends first. */
  static Claim await(Cell cell, String path, LockOptions options, long nanos, Retrier retries)
    throws InterruptedException {
    Caller caller = new Caller();
    Key key = new Key(
      options.body(path),
      options.margin(),
      options.awaitsRelease,
      options.isTry() ? caller : null
    );
    Map<Key, Line> lines = cell.lines;
    Line line;
    Runnable wake = caller.served::countDown;
    cell.gateway.lookUp();
    synchronized (lines) {
      line = lines.computeIfAbsent(key, absent -> new Line(cell, key, path, options));
      line.callers.add(caller);
      line.fill();
    }
    try {
      retries.lifetime.add(wake);
      caller.served.await(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Claim unwanted = line.leave(caller, retries);
      if (unwanted != null) {
        unwanted.end(Claim.GIVE_UP_WAIT);
      }
      throw e;
    } finally {
      retries.lifetime.remove(wake);
    }
    return line.leave(caller, retries);
  }

  /** Ends the claim that nobody needs any more. Returns the caller's outcome, or null. */
  private Claim leave(Caller caller, Retrier retries) {
    Claim surplus;
    synchronized (cell.lines) {
      callers.remove(caller);
      surplus = claims.size() > callers.size() ? claims.removeLast() : null;
      if (callers.isEmpty()) {
        cell.lines.remove(key, this);
      }
      if (reached) {
        retries.reached();
      }
    }
    if (surplus != null) {
      surplus.end(Claim.GIVE_UP_WAIT);
    }
    return caller.outcome;
  }

  private void fill() {
    while (claims.size() < Math.min(callers.size(), MAX_CLAIMS)) {
      claims.add(Claim.start(cell, path, options, key.body(), this::settle));
    }
  }

  private void settle(Claim claim) {
    synchronized (cell.lines) {
      if (claims.remove(claim)) {
        reached |= claim.hasId();
        Caller oldest = callers.remove();
        oldest.outcome = claim;
        oldest.served.countDown();
        fill();
      }
    }
  }
}
