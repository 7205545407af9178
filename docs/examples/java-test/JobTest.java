import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;

import coord.Cell;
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
      Cell cell = server.cell();
      Instant tick = Instant.now();
      assertThrows(LockLostException.class, () ->
        cell.once("/jobs/report", tick, grant -> {
          server.revoke("/jobs/report");
          grant.awaitLoss(Duration.ofMinutes(1));
        })
      );
      AtomicInteger runs = new AtomicInteger();
      for (int replica = 0; replica < 3; replica++) {
        cell.once("/jobs/report", tick, grant -> runs.incrementAndGet());
      }
      assertEquals(1, runs.get());
    }
  }
}
