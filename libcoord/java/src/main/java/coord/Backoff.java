package coord;

import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** Doubles its pauses up to a limit. */
final class Backoff {

  static final Duration MAX_PAUSE = Duration.ofSeconds(2);
  static final Duration RESTART_PAUSE = Duration.ofMillis(250);
  private static final Duration FIRST_PAUSE = Duration.ofMillis(50);

  private long last;

  long nextNanos(Duration limit) {
    last = Math.min(2 * last + FIRST_PAUSE.toNanos(), limit.toNanos());
    return ThreadLocalRandom.current().nextLong(last / 2, last);
  }
}
