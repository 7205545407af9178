// One candidate in Hadoop's election. It prints each change of its role.

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import org.apache.hadoop.ha.ActiveStandbyElector;
import org.apache.zookeeper.ZooDefs;

final class Candidate implements ActiveStandbyElector.ActiveStandbyElectorCallback {

  private static final int SESSION_MS = 20_000;
  private static final int RETRIES = 3;

  /** Takes the connect string and the candidate's name. */
  public static void main(String[] arguments) throws Exception {
    var elector = new ActiveStandbyElector(
      arguments[0],
      SESSION_MS,
      "/hadoop-ha/test",
      ZooDefs.Ids.OPEN_ACL_UNSAFE,
      List.of(),
      new Candidate(),
      RETRIES,
      null
    );
    elector.ensureParentZNode();
    elector.joinElection(arguments[1].getBytes(UTF_8));
    Thread.currentThread().join();
  }

  @Override
  public void becomeActive() {
    System.out.println("active");
  }

  @Override
  public void becomeStandby() {
    System.out.println("standby");
  }

  @Override
  public void enterNeutralMode() {
    System.out.println("neutral");
  }

  @Override
  public void notifyFatalError(String message) {
    System.out.println("fatal " + message);
  }

  @Override
  public void fenceOldActive(byte[] name) {
    System.out.println("fenced " + new String(name, UTF_8));
  }
}
