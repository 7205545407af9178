package coord;

import java.util.function.Consumer;

/** Decides whether a waiting call goes on after a failure. */
final class Retrier {

  private final Consumer<CoordException> report;
  private Backoff pauses = new Backoff(Backoff.MAX_PAUSE);
  private boolean reached; // the gateway has answered this call, so its address is right
  private CoordException trouble;

  Retrier(Consumer<CoordException> report) {
    this.report = report;
  }

  void reached() {
    reached = true;
  }

  void succeeded() {
    pauses = new Backoff(Backoff.MAX_PAUSE);
    reached = true;
    trouble = null;
  }

  /** Returns the nanoseconds before the next attempt, or throws the failure. */
  long pauseAfter(CoordException failure) {
    reached |= !failure.code().equals(CoordException.UNREACHABLE);
    if (!reached || !failure.isTemporary()) {
      throw failure;
    }
    trouble = failure;
    report.accept(failure);
    return pauses.nextNanos();
  }

  /** Returns the latest failure, or null. */
  CoordException trouble() {
    return trouble;
  }
}
