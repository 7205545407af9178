import coord.Cell;
import coord.Condition;
import coord.CoordException;
import coord.Grant;
import java.time.Duration;
import java.time.Instant;

public class Lead {

  public static void main(String[] args) throws InterruptedException {
    Cell cell = Cell.builder().onRetry(System.err::println).build();
    // Without this, the successor would wait for the lease to end.
    Runtime.getRuntime().addShutdownHook(new Thread(cell::close));
    try {
      cell.lead("/scheduler/leader", "10.0.0.7:8080", grant -> schedule(cell, grant));
    } catch (CoordException e) {
      if (!e.code().equals(CoordException.CLOSED)) {
        throw e;
      }
    }
  }

  static void schedule(Cell cell, Grant grant) throws InterruptedException {
    while (!grant.lost()) {
      try {
        cell.put("/scheduler/last-run", Instant.now().toString(), Condition.ifHeld(grant));
        System.out.println("leading with the token " + grant.token());
      } catch (CoordException e) {
        System.err.println(e);
      }
      grant.awaitLoss(Duration.ofSeconds(1));
    }
  }
}
