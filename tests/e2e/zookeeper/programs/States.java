import org.apache.zookeeper.ZooKeeper;

/** Opens so many sessions with a timeout of 2 s, and prints each change of their states. */
public class States {

  public static void main(String[] arguments) throws Exception {
    for (int left = Integer.parseInt(arguments[1]); left > 0; left--) {
      new ZooKeeper(arguments[0], 2000, event -> System.out.println(event.getState()));
    }
    Thread.currentThread().join();
  }
}
