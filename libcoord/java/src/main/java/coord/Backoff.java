package coord;

import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** Doubles its pauses up to a limit. */
final class Backoff {

  static final Duration MAX_PAUSE = Duration.ofSeconds(2);
  private static final Duration FIRST_PAUSE = Duration.ofMillis(50);

  private final long limit;
  private long last;

  Backoff(Duration limit) {
    this.limit = limit.toNanos();
  }

  long nextNanos() {
    last = Math.min(2 * last + FIRST_PAUSE.toNanos(), limit);
    return ThreadLocalRandom.current().nextLong(last / 2, last);
  }
}
