import coord.Cell;
import coord.Condition;
import coord.Grant;
import coord.Node;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

public class Job {

  /** Runs the work unless a replica has finished it for the hour of now. */
  static <E extends Exception> void oncePerHour(Cell cell, Instant now, Cell.Work<E> work)
    throws E, InterruptedException {
    String hour = now.truncatedTo(ChronoUnit.HOURS).toString();
    try (Grant grant = cell.lock("/jobs/report")) {
      if (cell.get("/jobs/report/done").map(Node::text).orElse("").compareTo(hour) < 0) {
        work.run(grant);
        if (!grant.lost()) { // otherwise the work may have stopped half way
          cell.put("/jobs/report/done", hour, Condition.ifHeld(grant));
        }
      }
    }
  }
}
