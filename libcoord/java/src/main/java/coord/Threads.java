package coord;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** The client's own threads. They are daemons, and end when they have been idle for a minute. */
final class Threads {

  /** Has a thread for each task, so no task waits for another. */
  static final Executor POOL = Executors.newCachedThreadPool(Threads::daemon);

  private static final ScheduledThreadPoolExecutor TIMER = new ScheduledThreadPoolExecutor(
    1,
    Threads::daemon
  );

  static {
    TIMER.setRemoveOnCancelPolicy(true);
    TIMER.setKeepAliveTime(1, TimeUnit.MINUTES);
    TIMER.allowCoreThreadTimeOut(true);
  }

  private Threads() {}

  private static Thread daemon(Runnable task) {
    Thread thread = new Thread(task, "coord");
    thread.setDaemon(true);
    return thread;
  }

  /** The task must neither block nor call the application. */
  static Future<?> schedule(long nanos, Runnable task) {
    return TIMER.schedule(task, nanos, TimeUnit.NANOSECONDS);
  }

  /** Waits although the thread is interrupted, and keeps that status. */
  static void awaitUninterruptibly(CountDownLatch latch, Duration limit) {
    long end = System.nanoTime() + limit.toNanos();
    boolean interrupted = false;
    while (latch.getCount() > 0 && end - System.nanoTime() > 0) {
      try {
        latch.await(end - System.nanoTime(), TimeUnit.NANOSECONDS);
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
