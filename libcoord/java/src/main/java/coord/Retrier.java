package coord;

import java.time.Duration;

/** Decides whether a call goes on after a failure. */
final class Retrier {

  private static final Duration RESTART_WAIT = Duration.ofSeconds(10); // without a time limit

  final Lifetime lifetime;
  private final Cell cell;
  private final boolean isLimited; // the call has a time limit
  private long began = System.nanoTime();
  private Backoff pauses = new Backoff();
  private boolean reached; // the gateway has answered this call, so its address is right
  private CoordException trouble;

  Retrier(Cell cell, Lifetime lifetime, boolean isLimited) {
    this.cell = cell;
    this.lifetime = lifetime;
    this.isLimited = isLimited;
  }

  /** For a call that begins later than this object was made. */
  void begin() {
    began = System.nanoTime();
  }

  void reached() {
    reached = true;
  }

  void succeeded() {
    pauses = new Backoff();
    reached = true;
    trouble = null;
  }

  /** Returns the nanoseconds before the next attempt of a waiting call, or throws the failure. */
  long pauseAfter(CoordException failure) {
    reached |= !failure.code().equals(CoordException.UNREACHABLE);
    if (!reached) {
      return pauseForRestart(failure);
    }
    if (!failure.isTemporary()) {
      throw failure;
    }
    boolean isRestart = failure.code().equals(CoordException.UNREACHABLE) && cell.gateway.resumes();
    return pause(failure, isRestart ? Backoff.RESTART_PAUSE : Backoff.MAX_PAUSE);
  }

  /** The same for a call that waits only for a restart of the gateway. */
  long pauseForRestart(CoordException failure) {
    boolean waits =
      (isLimited && cell.gateway.wasReached()) ||
      (cell.gateway.resumes() && System.nanoTime() - began < RESTART_WAIT.toNanos());
    if (!waits || !failure.code().equals(CoordException.UNREACHABLE)) {
      throw failure;
    }
    return pause(failure, Backoff.RESTART_PAUSE);
  }

  private long pause(CoordException failure, Duration limit) {
    trouble = failure;
    cell.report(failure);
    return pauses.nextNanos(limit);
  }

  /** Returns the latest failure, or null. */
  CoordException trouble() {
    return trouble;
  }
}
