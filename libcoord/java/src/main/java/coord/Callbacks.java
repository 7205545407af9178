package coord;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Runs the application's callbacks in one thread. Further threads exist only while callbacks block,
 * so that one of them does not hold up the warning of another grant.
 */
final class Callbacks {

  private static final long PATIENCE = Duration.ofMillis(50).toNanos();

  private record Task(Runnable body, long queued) {}

  private final String name;
  private final int maxThreads;
  private final int maxTasks; // further ones are dropped
  private final Deque<Task> tasks = new ArrayDeque<>();
  private int threadsCount;
  private int busyCount;
  private long finishedCount;
  private boolean isWatched;

  Callbacks(String name, int maxThreads, int maxTasks) {
    this.name = name;
    this.maxThreads = maxThreads;
    this.maxTasks = maxTasks;
  }

  synchronized void start() {
    if (threadsCount == 0) {
      addThread(true);
    }
  }

  synchronized void execute(Runnable body) {
    if (tasks.size() < maxTasks) {
      tasks.add(new Task(body, System.nanoTime()));
      notifyAll();
    }
    if (!isWatched) {
      isWatched = true;
      Threads.LOOP.execute(this::watch);
    }
  }

  private void addThread(boolean stays) {
    Threads.startDaemon(name, () -> work(stays));
    threadsCount++;
  }

  /** Doubles the threads if all are busy, and at their pace the tasks would wait much longer. */
  private synchronized void watch() {
    boolean isSlow = finishedCount < tasks.size();
    finishedCount = 0;
    isWatched = !tasks.isEmpty();
    if (!isWatched) {
      return;
    }
    Threads.LOOP.schedule(PATIENCE, this::watch);
    if (
      isSlow && busyCount == threadsCount && System.nanoTime() - tasks.element().queued >= PATIENCE
    ) {
      int wanted = Math.min(threadsCount + Math.min(threadsCount, tasks.size()), maxThreads);
      while (threadsCount < wanted) {
        addThread(false);
      }
    }
  }

  private void work(boolean stays) {
    for (Task task = next(stays); task != null; task = next(stays)) {
      Threads.runGuarded(task.body);
      Thread.interrupted(); // the next callback is another's
      finish();
    }
  }

  private synchronized void finish() {
    busyCount--;
    finishedCount++;
  }

  /** Returns null if the thread must end. */
  private synchronized Task next(boolean stays) {
    while (tasks.isEmpty() && stays) {
      try {
        wait();
      } catch (InterruptedException e) {
        continue; // the thread serves all clients
      }
    }
    if (tasks.isEmpty()) {
      threadsCount--;
      return null;
    }
    busyCount++;
    return tasks.remove();
  }
}
