import coord.Cell;
import coord.Grant;
import java.time.Duration;

public class Lock {

  public static void main(String[] args) throws InterruptedException {
    Cell cell = Cell.create(); // COORD_GATEWAY, or else 127.0.0.1:7470
    try (Grant grant = cell.lock("/jobs/report", Duration.ofSeconds(30))) {
      // Real work stops when grant.lost() becomes true, which is before the lock can pass on.
      System.out.println("alone, with the fencing token " + grant.token());
    }
  }
}
