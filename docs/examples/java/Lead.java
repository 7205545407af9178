import coord.Cell;
import coord.Grant;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

public class Lead {

  public static void main(String[] args) {
    Thread main = Thread.currentThread();
    CompletableFuture<Void> resigned = new CompletableFuture<>();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(main, resigned)));
    try {
      Cell.create().lead("/scheduler/leader", "10.0.0.7:8080", Lead::schedule);
    } catch (InterruptedException e) {
      System.out.println("stopped");
    } finally {
      resigned.complete(null);
    }
  }

  static void schedule(Grant grant) throws InterruptedException {
    do {
      System.out.println("leading with the token " + grant.token());
    } while (!grant.awaitLoss(Duration.ofSeconds(1)));
  }

  // Without this, the successor would wait for the lease to end.
  static void stop(Thread main, CompletableFuture<Void> resigned) {
    main.interrupt();
    resigned.join();
  }
}
