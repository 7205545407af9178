package coord;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * A lock that is held, and renewed in the background until {@link #close}. A grant belongs to no
 * thread: pass it to whatever needs the lock.
 *
 * <p>If the renewals fail, or if somebody takes the lock by force, the grant becomes lost before
 * the lock can pass on. The work must then stop within {@link #safeFor}. A process can pause at any
 * point, so the protected resource should also refuse a {@link #token} below the highest that it
 * has seen.
 */
public final class Grant implements AutoCloseable {

  private static final Duration FAKE_SAFE_TIME = Duration.ofDays(1);

  private final Runnable unlock;
  private final Lease lease;
  private final long token;
  private final String sequencer;
  private volatile boolean hasCallbacks;
  private volatile Instant tick;

  Grant(Runnable unlock, Lease lease, long token, String sequencer) {
    this.unlock = unlock;
    this.lease = lease;
    this.token = token;
    this.sequencer = sequencer;
  }

  /** Returns a grant for a fake in your tests. It stands for no lock, and is safe for a day. */
  public static Grant of(long token, String sequencer) {
    return of(token, sequencer, new CompletableFuture<>());
  }

  /** Like {@link #of(long, String)}. The grant is lost when your test completes {@code loss}. */
  public static Grant of(long token, String sequencer, CompletionStage<Loss> loss) {
    Threads.start();
    Moment until = Moment.now().plusMillis(FAKE_SAFE_TIME.toMillis());
    Lease lease = new Lease(sequencer, LockOptions.defaults(), until);
    loss.thenAccept(lease::warn);
    return new Grant(() -> {}, lease, token, sequencer);
  }

  /** Returns the fencing token, which rises with each grant of the lock. */
  public long token() {
    return token;
  }

  /** Returns the text that names this grant to the cell. */
  public String sequencer() {
    return sequencer;
  }

  /** Returns the scheduled time that the work of {@link Cell#once} runs for, and otherwise null. */
  public Instant tick() {
    return tick;
  }

  void setTick(Instant due) {
    tick = due;
  }

  /**
   * Returns for how long nobody else can get the lock. It reads the clocks, so it is right after a
   * pause or a suspend. After a loss it only counts down, and after {@link #close} it is zero.
   */
  public Duration safeFor() {
    return Duration.ofNanos(lease.check());
  }

  /**
   * Returns whether the work must stop, because the lock is lost or the grant is closed. It reads
   * the clocks, and once it is true, it stays so.
   */
  public boolean lost() {
    return lease.loss() != null || lease.over.getCount() == 0;
  }

  /**
   * Returns a future that completes with the loss, for example to interrupt or cancel the work. It
   * never completes if the grant is closed before, so it can serve as an alarm. An interrupt by its callbacks does not end {@link Cell#lead}.
   */
  public CompletableFuture<Loss> onLoss() {
    hasCallbacks = true;
    return lease.warning.copy();
  }

  /**
   * Returns a future that completes at the loss, or else in {@link #close} before the release is
   * sent. Use it to cancel tasks that may outlive the block.
   */
  public CompletableFuture<Void> onEnd() {
    hasCallbacks = true;
    return lease.ending.copy();
  }

  /** Waits at most so long until {@link #lost} is true, and returns it. It paces a leader's loop. */
  public boolean awaitLoss(Duration limit) throws InterruptedException {
    return (
      lost() ||
      lease.over.await(TimeUnit.NANOSECONDS.convert(limit), TimeUnit.NANOSECONDS) ||
      lost()
    );
  }

  /**
   * Releases the lock, also in a thread that is interrupted. Call it only after the work has ended.
   * A second call does nothing.
   *
   * @throws LockLostException if the grant was lost before this call
   */
  @Override
  public void close() {
    if (release() && loss() != null) {
      throw new LockLostException(lease.loss());
    }
  }

  /** Returns false if it was released before. */
  boolean release() {
    boolean first = lease.end();
    if (first) {
      lease.ending.complete(null);
      unlock.run();
    }
    return first;
  }

  /** Tells the work to stop, although the lock is still held. */
  void stop() {
    lease.warn(Loss.Reason.STOPPING, "the client was closed");
  }

  /** Lets a later loss run no callback, because the work has ended. */
  void muteLoss() {
    lease.mute();
  }

  /** Whether an interrupt of the work may come from the loss. */
  boolean mayInterrupt() {
    return hasCallbacks && loss() != null;
  }

  /**
   * Waits until the callbacks of the loss have run, and takes their interrupt back. Returns whether
   * there was one.
   */
  boolean absorbInterrupt() {
    if (!mayInterrupt()) {
      return false;
    }
    if (!Threads.isExiting()) { // a callback that has called System.exit never returns
      Threads.awaitUninterruptibly(lease.told, Claim.RELEASE_WAIT);
    }
    return Thread.interrupted();
  }

  Loss loss() {
    return lease.loss();
  }
}
