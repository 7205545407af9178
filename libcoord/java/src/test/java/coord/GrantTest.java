package coord;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.Test;

/** The grants that users make for their fakes, and the threads of the callbacks. */
public class GrantTest {

  private static final Loss LOSS = new Loss("/a", Loss.Reason.REVOKED, "a test");

  @Test
  public void fakeGrantEndsLikeARealOne() {
    CompletableFuture<Loss> loss = new CompletableFuture<>();
    Grant closed = Grant.of(7, "a", loss);
    Grant lost = Grant.of(8, "b", loss);
    assertFalse(closed.lost());
    closed.close();
    loss.complete(LOSS);
    assertTrue(closed.lost() && lost.lost());
    assertEquals(LOSS, lost.onLoss().join());
    assertEquals(LOSS, assertThrows(LockLostException.class, lost::close).loss());
    assertFalse(closed.onLoss().isDone());
  }

  @Test
  public void callbacksThatBlockHoldUpNoOtherWarning() throws InterruptedException {
    CountDownLatch warned = new CountDownLatch(20);
    CompletableFuture<Void> unblocked = new CompletableFuture<>();
    CompletableFuture<Loss> loss = new CompletableFuture<>();
    for (int i = 0; i < warned.getCount(); i++) {
      Grant.of(i, "a", loss)
        .onLoss()
        .thenRun(() -> {
          warned.countDown();
          unblocked.join();
        });
    }
    loss.complete(LOSS);
    assertTrue(warned.await(60, SECONDS));
    unblocked.complete(null);
  }
}
