import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/** Creates a node that only it may read. For each line of input, prints that node's owner. */
public class WhoAmI {

  public static void main(String[] arguments) throws Exception {
    ZooKeeper zk = new ZooKeeper(arguments[0], 30000, event -> {});
    String path = zk.create(
      "/java",
      null,
      ZooDefs.Ids.CREATOR_ALL_ACL,
      CreateMode.EPHEMERAL_SEQUENTIAL
    );
    while (true) {
      try {
        System.out.println(zk.getACL(path, null).get(0).getId().getId());
      } catch (KeeperException.ConnectionLossException lost) {
        continue;
      }
      if (System.in.read() < 0) {
        System.exit(0);
      }
    }
  }
}
