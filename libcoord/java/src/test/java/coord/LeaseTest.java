package coord;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertNotNull;

import org.junit.BeforeClass;
import org.junit.Test;

/** The scenarios in tests/e2e/clients cover the rest. They cannot move one clock alone. */
public class LeaseTest {

  private final Moment past = Moment.now().plusMillis(-60_000);
  private final Moment future = Moment.now().plusMillis(60_000);

  /** A client does that before it has a lease. */
  @BeforeClass
  public static void startThreads() {
    Threads.start();
  }

  private void assertEnded(Moment until) {
    Lease lease = new Lease("/a", LockOptions.defaults(), until);
    lease.extend(future);
    assertEquals(0, lease.check());
    assertNotNull(lease.loss());
  }

  @Test
  public void suspendEndsTheLease() {
    assertEnded(new Moment(future.monotonicNanos(), past.wallMillis()));
  }

  @Test
  public void wallClockThatIsSetBackDoesNotProlongIt() {
    assertEnded(new Moment(past.monotonicNanos(), future.wallMillis()));
  }
}
