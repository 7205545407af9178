import coord.testing.TestCell;
import java.io.IOException;
import java.time.Duration;

/** A user's test, which ../test_test_cells.py runs. Its argument says what it does under a lock. */
public final class UsesTestCell {

  private UsesTestCell() {}

  public static void main(String[] args) throws IOException, InterruptedException {
    try (TestCell server = TestCell.start()) {
      server.cell().lock("/a", Duration.ofMinutes(1));
      if (args[0].equals("Fail")) {
        throw new AssertionError("the message of the test");
      }
      if (args[0].equals("Revoke")) {
        server.revoke("/a");
        server.revoke("/free");
      }
      System.out.println("holds");
      Thread.sleep(Duration.ofHours(1).toMillis());
    }
  }
}
