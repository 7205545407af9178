import coord.Cell;
import coord.CoordException;
import java.util.concurrent.CompletableFuture;

/** A leader that exits at a loss. Its shutdown hook stops the campaign, and waits for its end. */
public final class Exiting {

  private Exiting() {}

  /** Takes the path, what the hook does (interrupt or close), and what the work does (sleep or poll). */
  public static void main(String[] args) {
    Cell cell = Cell.create();
    Thread main = Thread.currentThread();
    CompletableFuture<Void> ended = new CompletableFuture<>();
    Runnable hook = () -> {
      if (args[1].equals("close")) {
        cell.close();
      } else {
        main.interrupt();
      }
      ended.join();
    };
    Runtime.getRuntime().addShutdownHook(new Thread(hook));
    try {
      cell.lead(args[0], "me", grant -> {
        grant.onLoss().thenRun(args[1].equals("close") ? main::interrupt : () -> System.exit(3));
        System.out.println("leads");
        while (!main.isInterrupted()) {
          if (args[2].equals("sleep")) {
            Thread.sleep(Long.MAX_VALUE);
          }
          Thread.yield();
        }
      });
    } catch (InterruptedException e) {
      System.out.println("interrupted");
    } catch (CoordException e) {
      System.out.println(e.code());
    } finally {
      ended.complete(null);
    }
  }
}
