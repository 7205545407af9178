import coord.Cell;
import coord.Grant;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;

/** The program of test_endings.py for Java: Ending ENDING PATH. */
public class Ending {

  static void work(String name, Grant grant) {
    long now = System.currentTimeMillis();
    for (long end = now + grant.safeFor().toMillis(); now < end; now = System.currentTimeMillis()) {
      System.out.println(name + " " + now);
      Thread.interrupted(); // it finishes its step
      LockSupport.parkNanos(50_000_000);
    }
  }

  static Thread start(Callable<Void> task) {
    Thread thread = new Thread(new FutureTask<>(task));
    thread.setDaemon(true);
    thread.start();
    return thread;
  }

  public static void main(String[] args) throws Exception {
    String ending = args[0];
    Cell cell = Cell.create();
    Thread holder = start(() -> {
      try (Grant grant = cell.lock(args[1] + "/lock")) {
        work("lock", grant);
      }
      return null;
    });
    Thread leader = start(() -> {
      cell.lead(args[1] + "/lead", "me", grant -> work("lead", grant));
      return null;
    });
    Runnable hook = () -> {
      if (ending.equals("term")) {
        holder.interrupt();
        leader.interrupt();
        cell.close();
      }
      LockSupport.parkNanos(1_000_000_000); // other cleanup
    };
    Runtime.getRuntime().addShutdownHook(new Thread(hook));
    System.in.read();
    if (ending.equals("close")) {
      cell.close();
    } else if (ending.equals("error")) {
      throw new IllegalStateException("uncaught");
    }
  }
}
