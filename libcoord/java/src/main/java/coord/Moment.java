package coord;

import java.util.concurrent.TimeUnit;

/**
 * A reading of two clocks. The monotonic one stops during a suspend, and the wall clock can be set
 * back. The one that has run further counts.
 */
record Moment(long monotonicNanos, long wallMillis) {
  static Moment now() {
    return new Moment(System.nanoTime(), System.currentTimeMillis());
  }

  Moment plusMillis(long millis) {
    return new Moment(monotonicNanos + TimeUnit.MILLISECONDS.toNanos(millis), wallMillis + millis);
  }

  long remainingNanos() {
    Moment now = now();
    return Math.min(
      monotonicNanos - now.monotonicNanos,
      TimeUnit.MILLISECONDS.toNanos(wallMillis - now.wallMillis)
    );
  }
}
