import coord.Cell;
import coord.LockOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;

/** The load for Java, on Coord or on ZooKeeper. README.md has its protocol. */
public class Load {

  private interface Operation {
    void run(String path) throws Exception;
  }

  private interface Lock {
    AutoCloseable acquire(String path) throws Exception;

    default void hold(String path, long workMs) throws Exception {
      AutoCloseable grant = acquire(path);
      TimeUnit.MILLISECONDS.sleep(workMs);
      grant.close();
    }
  }

  private record Service(Lock lock, Operation read) {}

  private static Service onCoord() {
    Cell cell = Cell.create();
    LockOptions options = LockOptions.defaults().transientNode();
    return new Service(path -> cell.lock(path, options), path -> cell.get(path).orElseThrow());
  }

  private static Service onZooKeeper(String endpoint) {
    CuratorFramework client = CuratorFrameworkFactory.builder()
      .connectString(endpoint)
      .ensembleTracker(false)
      .retryPolicy(new RetryOneTime(100))
      .build();
    client.start();
    Lock lock = path -> {
      InterProcessMutex mutex = new InterProcessMutex(client, path);
      mutex.acquire();
      return mutex::release;
    };
    return new Service(lock, path -> client.getData().forPath(path));
  }

  private static List<Long> work(Operation operation, long endNs, long pauseMs) throws Exception {
    List<Long> times = new ArrayList<>();
    while (System.nanoTime() < endNs) {
      TimeUnit.MILLISECONDS.sleep(pauseMs);
      long began = System.nanoTime();
      operation.run("-" + times.size());
      times.add((System.nanoTime() - began) / 1000);
    }
    return times;
  }

  public static void main(String[] args) throws Exception {
    Service service = args.length > 0 ? onZooKeeper(args[0]) : onCoord();
    ExecutorService threads = Executors.newCachedThreadPool();
    for (Scanner input = new Scanner(System.in); input.hasNext();) {
      String kind = input.next();
      String path = input.next();
      int workers = input.nextInt();
      long endNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(input.nextLong());
      long pauseMs = input.nextLong();
      long workMs = input.nextLong();
      List<Future<List<Long>>> running = new ArrayList<>();
      for (int worker = 0; worker < workers; worker++) {
        String prefix = path + "-" + worker;
        Operation operation = kind.equals("read")
          ? suffix -> service.read.run(path)
          : suffix -> service.lock.hold(kind.equals("lock") ? prefix + suffix : path, workMs);
        running.add(threads.submit(() -> work(operation, endNs, pauseMs)));
      }
      List<Long> times = new ArrayList<>();
      for (Future<List<Long>> one : running) {
        times.addAll(one.get());
      }
      System.out.println(times);
    }
  }
}
