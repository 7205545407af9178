package coord;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;
import static org.junit.Assume.assumeTrue;

import coord.testing.TestCell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.AfterClass;
import org.junit.BeforeClass;
import org.junit.Rule;
import org.junit.Test;
import org.junit.function.ThrowingRunnable;
import org.junit.rules.Timeout;

/** The client against its own test cell. */
public class CellTest {

  private static final Duration PATIENCE = Duration.ofSeconds(30); // it only ends a test that hangs

  private static TestCell server;
  private static Cell cell;

  @Rule
  public final Timeout timeout = Timeout.seconds(2 * PATIENCE.toSeconds());

  /** Starts the cell. Without a server it skips the tests, because `mvn install` must still work. */
  @BeforeClass
  public static void start() throws Exception {
    boolean hasServer =
      !System.getenv().getOrDefault("COORD_BIN", "").isEmpty() ||
      Stream.of(System.getenv("PATH").split(":")).anyMatch(folder ->
        Files.isExecutable(Path.of(folder, "coordd"))
      );
    if (!hasServer) {
      System.err.println("skipped: CellTest: there is no coordd; build Coord, or set COORD_BIN");
    }
    assumeTrue(hasServer);
    server = TestCell.start();
    cell = server.cell();
  }

  /** Stops the cell. */
  @AfterClass
  public static void stop() {
    if (server != null) {
      server.close();
    }
  }

  private static void assertFails(String code, ThrowingRunnable call) {
    assertEquals(code, assertThrows(CoordException.class, call).code());
  }

  private static void revoke(String path, Grant grant) throws Exception {
    server.revoke(path);
    assertTrue("the holder is warned", grant.awaitLoss(PATIENCE));
  }

  @Test
  public void aLockExcludesOthersUntilItIsClosed() throws Exception {
    Grant first = cell.lock("/lock");
    try (first) {
      assertEquals(Optional.empty(), cell.tryLock("/lock"));
      assertFails(CoordException.TIMEOUT, () -> cell.lock("/lock", Duration.ofMillis(50)));
      cell.put("/data", "mine", Condition.ifHeld(first));
    }
    assertFails(CoordException.STALE_SEQUENCER, () ->
      cell.put("/data", "late", Condition.ifHeld(first))
    );
    try (Grant next = cell.lock("/lock")) {
      assertTrue(next.token() > first.token());
    }
  }

  @Test
  public void sharedHoldersExcludeOnlyAWriter() throws Exception {
    LockOptions shared = LockOptions.defaults().shared();
    try (
      Grant one = cell.lock("/shared", shared);
      Grant two = cell.tryLock("/shared", shared).orElseThrow()
    ) {
      assertEquals(Optional.empty(), cell.tryLock("/shared"));
      assertFalse(one.lost() || two.lost());
    }
  }

  @Test
  public void aLossWarnsTheHolderAndIsReported() throws Exception {
    Grant grant = cell.lock("/lost");
    CompletableFuture<Loss> warning = grant.onLoss();
    revoke("/lost", grant);
    assertTrue(grant.lost());
    assertEquals(Loss.Reason.REVOKED, warning.get(PATIENCE.toSeconds(), TimeUnit.SECONDS).reason());
    assertEquals(warning.get(), assertThrows(LockLostException.class, grant::close).loss());
  }

  @Test
  public void aLeaderCampaignsAgainAfterALossAndThenResigns() throws Exception {
    List<Long> tokens = new ArrayList<>();
    cell.lead("/election", "me", grant -> {
      Leader leader = cell.leader("/election").orElseThrow();
      assertEquals("me", leader.value());
      assertEquals(grant.token(), leader.token());
      tokens.add(grant.token());
      if (tokens.size() == 1) {
        revoke("/election", grant);
      }
    });
    assertEquals(2, tokens.size());
    assertTrue(tokens.get(1) > tokens.get(0));
    assertEquals(Optional.empty(), cell.leader("/election"));
  }

  @Test
  public void onceRunsATickUntilItHasSucceeded() throws Exception {
    Instant next = Instant.now().truncatedTo(ChronoUnit.MINUTES);
    Instant tick = next.minusSeconds(60);
    assertThrows(IOException.class, () ->
      cell.once("/job", tick, grant -> {
        throw new IOException("the job failed");
      })
    );
    assertFails(CoordException.LOST, () -> cell.once("/job", tick, grant -> revoke("/job", grant)));

    List<Boolean> results = new ArrayList<>();
    List<Instant> ticks = new ArrayList<>();
    for (Instant when : List.of(tick, tick, next, tick)) {
      results.add(cell.once("/job", when, grant -> ticks.add(grant.tick())));
    }
    assertEquals(List.of(true, false, true, false), results);
    assertEquals(List.of(tick, next), ticks);
  }

  @Test
  public void aWatchFollowsANodeFromCreationToDeletion() throws Exception {
    Watch<Optional<Node>> watch = cell.watch("/node");
    assertEquals(Optional.empty(), watch.next());
    for (String text : List.of("one", "two")) {
      cell.put("/node", text);
      assertEquals(text, watch.next().orElseThrow().text());
    }
    cell.delete("/node");
    assertEquals(Optional.empty(), watch.next());
  }
}
