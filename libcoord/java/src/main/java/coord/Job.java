package coord;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** One call of {@link Cell#once}. The gateway decides which tick is due. */
final class Job {

  // A step is repeated for at most the ttl and this time. No session outlives a longer outage.
  private static final Duration STEP_PATIENCE = Duration.ofMinutes(1);

  private final Cell cell;
  private final String path;
  private final LockOptions options;
  private final String when;
  private final long called = System.currentTimeMillis(); // before the wait for the lock

  /** The name is period_ms or tick_ms. */
  Job(Cell cell, String path, LockOptions options, String name, long millis) {
    if (millis <= 0) {
      throw new CoordException(CoordException.INVALID, name + ": must be positive");
    }
    if (!options.isExclusive()) {
      throw new CoordException(
        CoordException.INVALID,
        "shared, limit: a scheduled job needs an exclusive lock"
      );
    }
    this.cell = cell;
    this.path = path;
    this.options = options;
    this.when = name + "=" + millis;
  }

  /** Returns whether it has run the work. */
  <E extends Exception> boolean run(Cell.Work<E> work) throws E, InterruptedException {
    Optional<Grant> granted = options.isTry()
      ? cell.tryLock(path, options)
      : Optional.of(cell.lock(path, options));
    if (granted.isEmpty()) {
      return false;
    }
    try (Grant grant = granted.get()) {
      long tick = check(grant);
      if (tick != 0) {
        checkNotStopped(grant);
        grant.setTick(Instant.ofEpochMilli(tick));
        work.run(grant);
        grant.muteLoss(); // a callback that interrupts the work must not hit the record
        checkNotStopped(grant); // the work may have stopped half way
        step(grant, "record", "tick_ms=" + tick, 204);
      }
      grant.release(); // the tick is skipped or recorded, so a loss does not matter any more
      return tick != 0;
    }
  }

  private static void checkNotStopped(Grant grant) throws InterruptedException {
    if (grant.loss() != null) {
      throw new LockLostException(grant.loss());
    }
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  /** Whether the lock was lost only to a silence, which its session may outlive. */
  private static boolean isInSilence(Grant grant) {
    Loss loss = grant.loss();
    Loss.Reason reason = loss == null ? null : loss.reason();
    return reason == Loss.Reason.CELL_SILENT || reason == Loss.Reason.GATEWAY_SILENT;
  }

  /** Returns the tick that is due, or 0. */
  private long check(Grant grant) throws InterruptedException {
    Gateway.Response response = step(grant, "check", when, 200);
    try {
      return Long.parseLong(Gateway.text(response.json(), "tick_ms"));
    } catch (NumberFormatException e) {
      throw cell.gateway.refusal(path, response);
    }
  }

  /** Repeats its request through an outage. Both steps allow that. */
  private Gateway.Response step(Grant grant, String route, String parameter, int success)
    throws InterruptedException {
    String query = "?sequencer=" + Gateway.encode(grant.sequencer()) + "&called_ms=" + called;
    String target = "/v1/once/" + route + query + "&" + parameter;
    long end = System.nanoTime() + STEP_PATIENCE.plus(options.ttl).toNanos();
    Backoff pauses = new Backoff();
    while (true) {
      try {
        return ask(target, success);
      } catch (CoordException e) {
        if (!e.isTemporary() || end - System.nanoTime() < 0) {
          throw isInSilence(grant) ? new LockLostException(grant.loss()) : e;
        }
        cell.report(e);
      }
      TimeUnit.NANOSECONDS.sleep(pauses.nextNanos(Backoff.RESTART_PAUSE));
      // The cell refuses a late record if the lock has passed on.
      if (!route.equals("record") || !isInSilence(grant)) {
        checkNotStopped(grant);
      }
    }
  }

  private Gateway.Response ask(String target, int success) throws InterruptedException {
    Request request = cell.gateway.request("POST", target, options.ttl);
    Gateway.Response response = cell.gateway.send(request, Lifetime.ENDLESS);
    if (response.status() == success) {
      return response;
    }
    throw cell.gateway.refusal(path, response);
  }
}
