// Three Curator clients share a mutex, a leader latch and a cache, while test_curator.py kills servers.
// For each line of input the program checks all three recipes and prints one line. A failed check ends it.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;

public class Recipes {

  static final int SESSION_MS = 40_000, PATIENCE_MS = 60_000;
  static final AtomicInteger INSIDE = new AtomicInteger(), TOTAL = new AtomicInteger();

  static void require(boolean condition, String complaint) {
    if (!condition) {
      System.err.println(complaint);
      Runtime.getRuntime().halt(1);
    }
  }

  static void await(String what, Callable<Boolean> condition) throws Exception {
    for (
      long end = System.nanoTime() + PATIENCE_MS * 1_000_000L;
      !condition.call();
      Thread.sleep(20)
    ) {
      require(System.nanoTime() < end, "not in time: " + what);
    }
  }

  static class Member {

    final CuratorFramework client;
    final LeaderLatch latch;
    final CuratorCache cache;
    final long session;
    final AtomicInteger turns = new AtomicInteger(), reconnections = new AtomicInteger();

    Member(String hosts) throws Exception {
      client = CuratorFrameworkFactory.newClient(
        hosts,
        SESSION_MS,
        SESSION_MS,
        new RetryForever(100)
      );
      client
        .getConnectionStateListenable()
        .addListener((ignored, state) -> {
          require(state != ConnectionState.LOST, "a session was lost");
          if (state == ConnectionState.RECONNECTED) {
            reconnections.incrementAndGet();
          }
        });
      client.start();
      client.blockUntilConnected();
      session = sessionNow();
      latch = new LeaderLatch(client, "/latch");
      latch.start();
      cache = CuratorCache.build(client, "/cached");
      cache.start();
    }

    long sessionNow() throws Exception {
      return client.getZookeeperClient().getZooKeeper().getSessionId();
    }

    // Only the mutex protects the counter. Each turn also replaces a node that the caches must follow.
    void count() {
      InterProcessMutex mutex = new InterProcessMutex(client, "/mutex");
      try {
        while (true) {
          mutex.acquire();
          require(INSIDE.incrementAndGet() == 1, "two clients hold the mutex");
          int count = Integer.parseInt(new String(client.getData().forPath("/cached")));
          require(count == TOTAL.getAndIncrement(), "the counter is wrong: " + count);
          client.setData().forPath("/cached", String.valueOf(count + 1).getBytes());
          client.create().idempotent().forPath("/cached/" + (count + 1), new byte[0]);
          client.delete().quietly().forPath("/cached/" + count);
          Thread.sleep(10);
          INSIDE.decrementAndGet();
          mutex.release();
          turns.incrementAndGet();
        }
      } catch (Exception e) {
        require(false, e.toString());
      }
    }

    boolean hasCached(String count) {
      return (
        cache.size() == 2 &&
        cache.get("/cached/" + count).isPresent() &&
        cache.get("/cached").map(node -> new String(node.getData())).orElse("").equals(count)
      );
    }
  }

  static void check(List<Member> members) throws Exception {
    for (Member member : members) {
      int before = member.turns.get();
      await("each client gets the mutex", () -> member.turns.get() > before + 2);
      require(member.sessionNow() == member.session, "a client has a new session");
    }
    InterProcessMutex mutex = new InterProcessMutex(members.get(0).client, "/mutex");
    mutex.acquire();
    await("the caches are current", () ->
      members.stream().allMatch(m -> m.hasCached("" + TOTAL.get()))
    );
    mutex.release();
    await(
      "one client leads",
      () -> members.stream().filter(m -> m.latch.hasLeadership()).count() == 1
    );
    require(
      !new InterProcessMutex(members.get(1).client, "/held").acquire(50, TimeUnit.MILLISECONDS),
      "a mutex that was held all the time is free"
    );
  }

  public static void main(String[] arguments) throws Exception {
    List<Member> members = List.of(
      new Member(arguments[0]),
      new Member(arguments[0]),
      new Member(arguments[0])
    );
    members.get(0).client.create().forPath("/cached", "0".getBytes());
    new InterProcessMutex(members.get(0).client, "/held").acquire();
    members.forEach(member -> new Thread(member::count).start());
    for (
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
      input.readLine() != null;
    ) {
      check(members);
      System.out.println(members.stream().mapToInt(m -> m.reconnections.get()).min().getAsInt());
    }
    members.stream().filter(m -> m.latch.hasLeadership()).findAny().get().latch.close();
    await(
      "another client leads",
      () -> members.stream().filter(m -> m.latch.hasLeadership()).count() == 1
    );
    Runtime.getRuntime().halt(0);
  }
}
