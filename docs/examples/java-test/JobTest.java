import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;

import coord.LockLostException;
import coord.testing.TestCell;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.Test;

public class JobTest {

  @Test
  public void runsAgainOnlyAfterALoss() throws Exception {
    try (TestCell server = TestCell.start()) {
      Instant now = Instant.now();
      assertThrows(LockLostException.class, () ->
        Job.oncePerHour(server.cell(), now, grant -> {
          server.revoke("/jobs/report");
          grant.awaitLoss(Duration.ofMinutes(1));
        })
      );
      AtomicInteger runs = new AtomicInteger();
      for (int replica = 0; replica < 3; replica++) {
        Job.oncePerHour(server.cell(), now, grant -> runs.incrementAndGet());
      }
      assertEquals(1, runs.get());
    }
  }
}
