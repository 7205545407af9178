package coord;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** The time until a client's next {@link Cell#close}, which ends its campaigns and watches. */
final class Lifetime {

  /** Of the calls that closing does not end. */
  static final Lifetime ENDLESS = new Lifetime();

  private final Set<Runnable> hooks = ConcurrentHashMap.newKeySet();
  private final CountDownLatch over = new CountDownLatch(1);

  /** The hook runs at the end, or now if that is past. It may run twice, and must not block. */
  void add(Runnable hook) {
    hooks.add(hook);
    if (isOver()) {
      hook.run();
    }
  }

  void remove(Runnable hook) {
    hooks.remove(hook);
  }

  void end() {
    over.countDown();
    hooks.forEach(Runnable::run);
  }

  boolean isOver() {
    return over.getCount() == 0;
  }

  /** Throws {@code CLOSED} after the end. */
  void check() {
    if (isOver()) {
      throw closed(null);
    }
  }

  static CoordException closed(Throwable cause) {
    return new CoordException(CoordException.CLOSED, "the client was closed", cause);
  }

  /** Returns early at the end. */
  void sleep(long nanos) throws InterruptedException {
    over.await(nanos, TimeUnit.NANOSECONDS);
  }
}
