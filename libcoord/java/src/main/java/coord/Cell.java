package coord;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * A client of one gateway. It is thread-safe, and one is enough for a program.
 *
 * <p>A call fails at once if the client has never reached its gateway. After that, a call with a
 * time limit waits through a restart of the gateway. If the gateway runs with {@code --state-dir},
 * holders keep their locks, and other calls wait up to 10 s. A wait for a lock or a watch that has
 * been answered once outlasts every outage. A write that may have reached the gateway is not
 * repeated.
 *
 * <p>Each failure is a {@link CoordException}. An interrupt ends a wait, and leaves nothing queued
 * or held.
 */
public final class Cell implements AutoCloseable {

  /** Where {@code coordctl gateway} listens unless it is told otherwise. */
  public static final String DEFAULT_ADDRESS = "http://127.0.0.1:7470";

  private static final Duration CLOSE_WAIT = Duration.ofMinutes(3); // above any clean-up
  private static final Duration RESIGN_WAIT = Duration.ofSeconds(10);

  /**
   * What a leader or a scheduled job does. It must return soon after {@link Grant#lost} becomes true.
   *
   * @param <E> the checked exception that it may throw
   */
  @FunctionalInterface
  public interface Work<E extends Exception> {
    /** Works while the grant is held. */
    void run(Grant grant) throws E, InterruptedException;
  }

  /** Configures a {@link Cell}. */
  public static final class Builder {

    private String address = environment("COORD_GATEWAY").orElse(DEFAULT_ADDRESS);
    private Path tokenFile = environment("COORD_GATEWAY_TOKEN_FILE").map(Path::of).orElse(null);
    private Consumer<? super CoordException> onRetry;

    private Builder() {}

    private static Optional<String> environment(String name) {
      return Optional.ofNullable(System.getenv(name)).filter(value -> !value.isEmpty());
    }

    /** Sets the gateway's URL or {@code HOST:PORT}. The default is {@code COORD_GATEWAY}. */
    public Builder address(String gateway) {
      address = Objects.requireNonNull(gateway);
      return this;
    }

    /** Sets the file with the gateway's token. The default is {@code COORD_GATEWAY_TOKEN_FILE}. */
    public Builder tokenFile(Path file) {
      tokenFile = Objects.requireNonNull(file);
      return this;
    }

    /**
     * Has the listener called with each failure that the client handles by itself, for example to
     * log it. The calls come from a thread that all clients share, so it should not block.
     */
    public Builder onRetry(Consumer<? super CoordException> listener) {
      onRetry = Objects.requireNonNull(listener);
      return this;
    }

    /** Returns the client. It checks the address and reads the token, but does not connect. */
    public Cell build() {
      return new Cell(this);
    }
  }

  final Gateway gateway;
  final Map<Line.Key, Line> lines = new HashMap<>();
  private final Consumer<? super CoordException> onRetry; // may be null
  private final Set<CountDownLatch> cleanUps = ConcurrentHashMap.newKeySet();
  private final Map<CountDownLatch, Thread> campaigns = new ConcurrentHashMap<>();
  private final AtomicReference<Lifetime> lifetime = new AtomicReference<>(new Lifetime());

  private Cell(Builder builder) {
    gateway = new Gateway(builder.address, builder.tokenFile);
    onRetry = builder.onRetry;
  }

  /**
   * Returns a client of the gateway that the environment variable {@code COORD_GATEWAY} names, or
   * else of the one at {@link #DEFAULT_ADDRESS}.
   */
  public static Cell create() {
    return builder().build();
  }

  /** Returns a builder with the settings of {@link #create}. */
  public static Builder builder() {
    return new Builder();
  }

  /** Waits for an exclusive lock without a limit. */
  public Grant lock(String path) throws InterruptedException {
    return lock(path, LockOptions.defaults());
  }

  /** Waits at most so long for an exclusive lock, and then fails with {@code TIMEOUT}. */
  public Grant lock(String path, Duration maxWait) throws InterruptedException {
    return lock(path, LockOptions.defaults().maxWait(maxWait));
  }

  /**
   * Waits for a lock. Waiters are served in order. The lock is not reentrant: a second call for the
   * same path waits like any other, also in the same thread.
   */
  public Grant lock(String path, LockOptions options) throws InterruptedException {
    return acquire(path, options, new Retrier(this, Lifetime.ENDLESS, options.isLimited()));
  }

  /** Takes an exclusive lock if nobody holds it. */
  public Optional<Grant> tryLock(String path) throws InterruptedException {
    return tryLock(path, LockOptions.defaults());
  }

  /** Takes a lock if that needs no wait. */
  public Optional<Grant> tryLock(String path, LockOptions options) throws InterruptedException {
    try {
      return Optional.of(lock(path, options.maxWait(Duration.ZERO)));
    } catch (CoordException e) {
      if (e.code().equals(CoordException.LOCK_HELD)) {
        return Optional.empty();
      }
      throw e;
    }
  }

  /** Like {@link #once(String, Duration, LockOptions, Work)} with the default options. */
  public <E extends Exception> boolean once(String path, Duration period, Work<E> work)
    throws E, InterruptedException {
    return once(path, period, LockOptions.defaults(), work);
  }

  /**
   * Runs a scheduled job in this thread, under the lock of the path, unless a replica has finished
   * the current tick or a later one. Returns whether it has run the work.
   *
   * <p>The node records the tick if the work returns without a loss or an interrupt. Otherwise this
   * call throws, and a replica that waits, or calls later, runs the work again. That also happens if
   * this process dies between the end of the work and the record.
   *
   * @param period its multiples in Unix time are the ticks
   * @param options with a {@code maxWait} of zero, the tick is skipped if the lock is held
   */
  public <E extends Exception> boolean once(
    String path,
    Duration period,
    LockOptions options,
    Work<E> work
  ) throws E, InterruptedException {
    return new Job(this, path, options, "period_ms", period.toMillis()).run(work);
  }

  /** Like {@link #once(String, Instant, LockOptions, Work)} with the default options. */
  public <E extends Exception> boolean once(String path, Instant tick, Work<E> work)
    throws E, InterruptedException {
    return once(path, tick, LockOptions.defaults(), work);
  }

  /**
   * Like {@link #once(String, Duration, LockOptions, Work)} for the given tick, such as the time that
   * a scheduler planned the run for. All replicas must give the same time.
   */
  public <E extends Exception> boolean once(
    String path,
    Instant tick,
    LockOptions options,
    Work<E> work
  ) throws E, InterruptedException {
    return new Job(this, path, options, "tick_ms", tick.toEpochMilli()).run(work);
  }

  /** Like {@link #lead(String, String, LockOptions, Work)} with the default options. */
  public <E extends Exception> void lead(String path, String value, Work<E> work)
    throws E, InterruptedException {
    lead(path, value, LockOptions.defaults(), work);
  }

  /**
   * Campaigns in an election, and runs the work in this thread whenever it has won. After a loss it
   * waits for the work to end, and campaigns again. If the work ends without a loss, it resigns,
   * and returns or throws as the work did.
   *
   * <p>{@link #close} ends it, with {@code CLOSED} unless work that is running returns normally. An
   * interrupt ends it too, with one exception: if the work has used {@link Grant#onLoss} or {@link
   * Grant#onEnd}, an interrupt during a lost term counts as part of that loss, unless the JVM is
   * exiting.
   *
   * @param value what others read with {@link #leader}, such as this process's address
   */
  public <E extends Exception> void lead(
    String path,
    String value,
    LockOptions options,
    Work<E> work
  ) throws E, InterruptedException {
    LockOptions candidate = options.candidate(value);
    CountDownLatch done = new CountDownLatch(1);
    campaigns.put(done, Thread.currentThread());
    try {
      Retrier retries = new Retrier(this, lifetime(), options.isLimited());
      boolean goesOn = true;
      while (goesOn) {
        goesOn = serveTerm(acquire(path, candidate, retries), work, retries.lifetime);
      }
    } finally {
      campaigns.remove(done);
      done.countDown();
    }
  }

  /** Runs the work, and releases the grant. Returns whether to campaign again. */
  private <E extends Exception> boolean serveTerm(Grant grant, Work<E> work, Lifetime campaign)
    throws E, InterruptedException {
    Runnable stop = grant::stop;
    Exception thrown = null;
    try {
      campaign.add(stop);
      work.run(grant);
    } catch (Exception e) {
      if (e instanceof InterruptedException ? !grant.mayInterrupt() : grant.loss() == null) {
        throw e;
      }
      thrown = e;
    } finally {
      campaign.remove(stop);
      grant.release();
    }
    boolean wasInterrupted = grant.absorbInterrupt() || thrown instanceof InterruptedException;
    if (campaign.isOver() && thrown != null) {
      throw Lifetime.closed(thrown);
    }
    if (campaign.isOver() || grant.loss() == null) {
      return false;
    }
    if (wasInterrupted && Threads.isExiting()) { // a shutdown hook may wait for this thread
      throw new InterruptedException();
    }
    LockLostException loss = new LockLostException(grant.loss());
    if (thrown != null) {
      loss.addSuppressed(thrown);
    }
    report(loss);
    return true;
  }

  /** Waits for claims until one is granted. */
  private Grant acquire(String path, LockOptions options, Retrier retries)
    throws InterruptedException {
    long end =
      System.nanoTime() + (options.isTry() ? LockOptions.defaults() : options).maxWait.toNanos();
    do {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      retries.lifetime.check();
      Claim claim = Line.await(this, path, options, end - System.nanoTime(), retries);
      if (claim == null) {
        break;
      }
      try {
        Grant grant = claim.grant();
        retries.succeeded();
        return grant;
      } catch (CoordException e) {
        // A try would find the lock held by its own first request, unless the new gateway has ended that.
        if (options.isTry() && !e.isUnsent() && !gateway.resumes()) {
          throw e;
        }
        long pause = options.isTry() ? retries.pauseForRestart(e) : retries.pauseAfter(e);
        retries.lifetime.sleep(Math.min(pause, end - System.nanoTime()));
      }
    } while (end - System.nanoTime() > 0);
    retries.lifetime.check();
    throw new CoordException(
      CoordException.TIMEOUT,
      "\"" + path + "\": the lock was not granted in time",
      retries.trouble()
    );
  }

  /** Like {@link #keep(String, Duration, LockOptions)} with the default options. */
  public Kept keep(String path, Duration duration) throws InterruptedException {
    return keep(path, duration, LockOptions.defaults());
  }

  /**
   * Waits for a lock, and has the cell hold it for the duration, even if this process ends. After
   * {@code MAYBE_APPLIED} or an interrupt, the lock may be kept until that time has passed.
   *
   * @param options may have {@code maxWait} and {@code note}
   */
  public Kept keep(String path, Duration duration, LockOptions options)
    throws InterruptedException {
    return KeptLocks.take(this, path, duration, options);
  }

  /**
   * Moves the end of a kept lock to so long from now, which may be sooner than before. Fails with
   * {@code STALE_SEQUENCER} if the lock has ended.
   */
  public void renew(String sequencer, Duration duration) throws InterruptedException {
    KeptLocks.renew(this, sequencer, duration);
  }

  /** Releases a kept lock. Fails with {@code STALE_SEQUENCER} if it has ended. */
  public void unlock(String sequencer) throws InterruptedException {
    KeptLocks.release(this, sequencer);
  }

  /** Returns the leader of an election, if there is one. */
  public Optional<Leader> leader(String path) throws InterruptedException {
    return read(View.LEADER, path);
  }

  /** Returns a node, if it exists. */
  public Optional<Node> get(String path) throws InterruptedException {
    return read(View.NODE, path);
  }

  /** Returns the children of a node at one moment, sorted by name. A missing node has none. */
  public List<Child> children(String path) throws InterruptedException {
    return read(View.CHILDREN, path);
  }

  /** Like {@link #put(String, byte[], Condition...)} with the text as UTF-8. */
  public long put(String path, String text, Condition... conditions) throws InterruptedException {
    Gateway.checkText("content", text);
    return put(path, text.getBytes(UTF_8), conditions);
  }

  /**
   * Writes a node, and returns its new generation. It creates a missing node and its parents. After
   * {@code MAYBE_APPLIED} or an interrupt, the write may have been applied; a condition makes it
   * safe to repeat.
   */
  public long put(String path, byte[] content, Condition... conditions)
    throws InterruptedException {
    return write("PUT", path, content, conditions).generation();
  }

  /** Deletes a node that has no children. A missing one is {@code NO_NODE}. */
  public void delete(String path, Condition... conditions) throws InterruptedException {
    write("DELETE", path, new byte[0], conditions);
  }

  private <T> T read(View<T> view, String path) throws InterruptedException {
    Retrier retries = new Retrier(this, Lifetime.ENDLESS, false);
    while (true) {
      try {
        return view.read(gateway, path, null, Lifetime.ENDLESS).value();
      } catch (CoordException e) {
        TimeUnit.NANOSECONDS.sleep(retries.pauseForRestart(e));
      }
    }
  }

  /** Repeats the request through a restart, as long as it was not sent. */
  private Gateway.Response sendOnce(Request request) throws InterruptedException {
    Retrier retries = new Retrier(this, Lifetime.ENDLESS, false);
    while (true) {
      try {
        return gateway.send(request, Lifetime.ENDLESS);
      } catch (CoordException e) {
        if (!e.isUnsent()) {
          throw e;
        }
        TimeUnit.NANOSECONDS.sleep(retries.pauseForRestart(e));
      }
    }
  }

  private Gateway.Response write(String method, String path, byte[] body, Condition[] conditions)
    throws InterruptedException {
    Gateway.checkPath(path);
    String query = Arrays.stream(conditions)
      .filter(c -> c.header == null)
      .map(c -> c.value)
      .collect(Collectors.joining("&", "?", ""));
    Request request = gateway
      .request(method, View.NODE.route() + Gateway.encodePath(path) + query, View.CALL_TIMEOUT)
      .body(body);
    Arrays.stream(conditions)
      .filter(c -> c.header != null)
      .forEach(c -> request.header(c.header, c.value));
    return change(path, request, answer ->
      method.equals("PUT") ? answer.status() == 200 && answer.isTagged() : answer.status() == 204
    );
  }

  /** Makes a request that must not be applied twice. */
  Gateway.Response change(String path, Request request, Predicate<Gateway.Response> isSuccess)
    throws InterruptedException {
    Gateway.Response response = null;
    try {
      response = sendOnce(request);
      if (isSuccess.test(response)) {
        gateway.heard(response);
        return response;
      }
      throw gateway.refusal(path, response);
    } catch (CoordException e) {
      // A proxy's 5xx leaves open whether it has passed the request on.
      boolean isOpen = response == null ? !e.isUnsent() : response.status() >= 500;
      if (isOpen && e.code().equals(CoordException.UNREACHABLE)) {
        throw new CoordException(
          CoordException.MAYBE_APPLIED,
          "\"" + path + "\": " + e.getMessage(),
          e
        );
      }
      throw e;
    }
  }

  /** Returns a watch of a node, which is empty while it is missing. */
  public Watch<Optional<Node>> watch(String path) {
    return new Watch<>(this, View.NODE, path);
  }

  /** Returns a watch of a node's children, with their contents and whether they are held. */
  public Watch<List<Child>> watchChildren(String path) {
    return new Watch<>(this, View.CHILDREN, path);
  }

  /** Returns a watch of an election's leader, which is empty while nobody leads. */
  public Watch<Optional<Leader>> watchLeader(String path) {
    return new Watch<>(this, View.LEADER, path);
  }

  /**
   * Ends the campaigns and watches that exist now. A leader's grant is lost with the reason {@code
   * STOPPING}, and this call waits up to 10 s for the leader to resign. It also waits for the clean-up of
   * abandoned locks, and closes the idle connections. It releases no other open grant, because its
   * work may still run.
   */
  @Override
  public void close() {
    Lifetime ending = lifetime.getAndSet(new Lifetime());
    Map<CountDownLatch, Thread> running = Map.copyOf(campaigns);
    ending.end();
    long end = System.nanoTime() + RESIGN_WAIT.toNanos();
    running.forEach((done, thread) -> {
      if (thread != Thread.currentThread()) { // a leader's own work may close the client
        Threads.awaitUninterruptibly(done, Duration.ofNanos(end - System.nanoTime()));
      }
    });
    cleanUps.forEach(done -> Threads.awaitUninterruptibly(done, CLOSE_WAIT));
    gateway.closeIdleConnections();
  }

  Lifetime lifetime() {
    return lifetime.get();
  }

  /** Makes {@link #close} wait until the result is given to {@link #endCleanUp}. */
  CountDownLatch beginCleanUp() {
    CountDownLatch done = new CountDownLatch(1);
    cleanUps.add(done);
    return done;
  }

  void endCleanUp(CountDownLatch done) {
    cleanUps.remove(done);
    done.countDown();
  }

  /** In another thread, so that the listener cannot delay a renewal or a release. */
  void report(CoordException failure) {
    if (onRetry != null) {
      Threads.REPORTS.execute(() -> onRetry.accept(failure));
    }
  }
}
