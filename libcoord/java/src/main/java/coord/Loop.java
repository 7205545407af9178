package coord;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.Queue;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;

/**
 * One thread for all connections, timers and claims. Its tasks neither block nor call the
 * application. Only {@link #start} and {@link #execute} may be called from other threads.
 */
final class Loop {

  /** A task that runs once, unless it is cancelled before. */
  final class Timer implements Comparable<Timer> {

    private final long due;
    private final long number = timersCount++;
    private final Runnable task;

    private Timer(long due, Runnable task) {
      this.due = due;
      this.task = task;
    }

    void cancel() {
      timers.remove(this);
    }

    @Override
    public int compareTo(Timer other) {
      return Long.signum(due != other.due ? due - other.due : number - other.number);
    }
  }

  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
  private final TreeSet<Timer> timers = new TreeSet<>();
  private long timersCount;
  private volatile Selector selector;
  private boolean isStarted;

  synchronized void start() {
    try {
      selector = selector != null ? selector : Selector.open();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    if (!isStarted) {
      Threads.startDaemon("coord-io", this::run);
      isStarted = true;
    }
  }

  void execute(Runnable task) {
    tasks.add(task);
    selector.wakeup();
  }

  Timer schedule(long nanos, Runnable task) {
    Timer timer = new Timer(System.nanoTime() + nanos, task);
    timers.add(timer);
    return timer;
  }

  /** The task runs whenever the channel is ready for what the key asks. */
  SelectionKey register(SocketChannel channel, Runnable task) throws ClosedChannelException {
    return channel.register(selector, 0, task);
  }

  private void run() {
    while (true) {
      Threads.runGuarded(this::turn);
    }
  }

  /** Takes the answers first, so that none that has arrived is timed out. */
  private void turn() {
    long millis = timers.isEmpty()
      ? 0
      : Math.max(TimeUnit.NANOSECONDS.toMillis(timers.first().due - System.nanoTime()), 0) + 1;
    Thread.interrupted(); // it would end every wait
    try {
      selector.select(key -> Threads.runGuarded((Runnable) key.attachment()), millis);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    for (int count = tasks.size(); count > 0; count--) {
      Threads.runGuarded(tasks.remove());
    }
    long now = System.nanoTime();
    while (!timers.isEmpty() && timers.first().due - now <= 0) {
      Threads.runGuarded(timers.pollFirst().task);
    }
  }
}
