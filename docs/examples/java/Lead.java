import coord.Cell;
import coord.CoordException;
import coord.Grant;
import java.time.Duration;

public class Lead {

  public static void main(String[] args) throws InterruptedException {
    Cell cell = Cell.builder().onRetry(System.err::println).build();
    // Without this, the successor would wait for the lease to end.
    Runtime.getRuntime().addShutdownHook(new Thread(cell::close));
    try {
      cell.lead("/scheduler/leader", "10.0.0.7:8080", Lead::schedule);
    } catch (CoordException e) {
      if (!e.code().equals(CoordException.CLOSED)) {
        throw e;
      }
    }
  }

  static void schedule(Grant grant) throws InterruptedException {
    do {
      System.out.println("leading with the token " + grant.token());
    } while (!grant.awaitLoss(Duration.ofSeconds(1)));
  }
}
