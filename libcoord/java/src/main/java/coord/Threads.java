package coord;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * The four daemon threads that all clients share. They start with the first client, so a limit on
 * threads cannot stop a claim half way.
 */
final class Threads {

  static final Loop LOOP = new Loop();
  /** Completes the futures of grants. None is dropped. */
  static final Callbacks WARNINGS = new Callbacks("coord-warnings", 1024, Integer.MAX_VALUE);
  /** Calls the listeners for retries. */
  static final Callbacks REPORTS = new Callbacks("coord-reports", 1, 10_000);
  /** Looks names up for the loop. Each {@link Pool} has at most one task here. */
  static final Callbacks LOOKUPS = new Callbacks("coord-lookups", 1, Integer.MAX_VALUE);

  private Threads() {}

  /** Starts those that do not run yet. */
  static void start() {
    LOOP.start();
    WARNINGS.start();
    REPORTS.start();
    LOOKUPS.start();
  }

  /** Returns whether the JVM has begun to run its shutdown hooks. */
  static boolean isExiting() {
    try {
      Runtime.getRuntime().removeShutdownHook(Thread.currentThread()); // a live thread is no hook
      return false;
    } catch (IllegalStateException e) {
      return true;
    }
  }

  static void startDaemon(String name, Runnable task) {
    Thread thread = new Thread(task, name);
    thread.setDaemon(true);
    thread.start();
  }

  /** Runs the task, and reports what it throws without ending the thread. */
  static void runGuarded(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException | Error e) {
      Thread self = Thread.currentThread();
      self.getUncaughtExceptionHandler().uncaughtException(self, e);
    }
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
