package coord;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.nio.file.Path;
import java.time.Duration;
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
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * A client of one gateway. It is thread-safe, and one is enough for a program.
 *
 * <p>A call whose first request does not reach the gateway fails at once. After that, calls that
 * wait for a lock or watch a node outlast restarts of the gateway and the cell. Single reads and
 * writes are not repeated. Each failure is a {@link CoordException}. An interrupt ends a wait, and
 * leaves nothing queued or held.
 */
public final class Cell implements AutoCloseable {

  /** Where {@code coordctl gateway} listens unless it is told otherwise. */
  public static final String DEFAULT_ADDRESS = "http://127.0.0.1:7470";

  private static final Duration CLOSE_WAIT = Duration.ofMinutes(3); // above any clean-up

  /**
   * What a leader does. It must return soon after {@link Grant#lost} becomes true.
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
     * log it. The calls come from the client's threads, and may be concurrent.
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
    return acquire(path, options, new Retrier(this::report));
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

  /** Like {@link #lead(String, String, LockOptions, Work)} with the default options. */
  public <E extends Exception> void lead(String path, String value, Work<E> work)
    throws E, InterruptedException {
    lead(path, value, LockOptions.defaults(), work);
  }

  /**
   * Campaigns in an election, and runs the work in this thread whenever it has won. After a loss it
   * waits for the work to end, and campaigns again. If the work ends without a loss, it resigns,
   * and returns or throws as the work did. An interrupt also ends it.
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
    Retrier retries = new Retrier(this::report);
    while (true) {
      Grant grant = acquire(path, candidate, retries);
      Exception thrown = null;
      try {
        work.run(grant);
      } catch (InterruptedException e) {
        throw e;
      } catch (Exception e) {
        if (grant.loss() == null) {
          throw e;
        }
        thrown = e;
      } finally {
        grant.release();
      }
      if (grant.loss() == null) {
        return;
      }
      LockLostException loss = new LockLostException(grant.loss());
      if (thrown != null) {
        loss.addSuppressed(thrown);
      }
      report(loss);
    }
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
      Claim claim = Line.await(this, path, options, end - System.nanoTime(), retries);
      if (claim == null) {
        break;
      }
      try {
        Grant grant = claim.grant();
        retries.succeeded();
        return grant;
      } catch (CoordException e) {
        if (options.isTry()) {
          throw e;
        }
        TimeUnit.NANOSECONDS.sleep(Math.min(retries.pauseAfter(e), end - System.nanoTime()));
      }
    } while (end - System.nanoTime() > 0);
    throw new CoordException(
      CoordException.TIMEOUT,
      "\"" + path + "\": the lock was not granted in time",
      retries.trouble()
    );
  }

  /** Returns the leader of an election, if there is one. */
  public Optional<Leader> leader(String path) throws InterruptedException {
    return View.LEADER.read(gateway, path, null).value();
  }

  /** Returns a node, if it exists. */
  public Optional<Node> get(String path) throws InterruptedException {
    return View.NODE.read(gateway, path, null).value();
  }

  /** Returns the children of a node at one moment, sorted by name. A missing node has none. */
  public List<Child> children(String path) throws InterruptedException {
    return View.CHILDREN.read(gateway, path, null).value();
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
    return write("PUT", path, BodyPublishers.ofByteArray(content), conditions).generation();
  }

  /** Deletes a node that has no children. A missing one is {@code NO_NODE}. */
  public void delete(String path, Condition... conditions) throws InterruptedException {
    write("DELETE", path, BodyPublishers.noBody(), conditions);
  }

  private Gateway.Response write(
    String method,
    String path,
    BodyPublisher body,
    Condition[] conditions
  ) throws InterruptedException {
    Gateway.checkPath(path);
    String query = Arrays.stream(conditions)
      .filter(c -> c.header == null)
      .map(c -> c.value)
      .collect(Collectors.joining("&", "?", ""));
    HttpRequest.Builder request = gateway
      .request(View.NODE.route() + Gateway.encode(path) + query)
      .method(method, body);
    Arrays.stream(conditions)
      .filter(c -> c.header != null)
      .forEach(c -> request.header(c.header, c.value));
    Gateway.Response response = null;
    try {
      response = gateway.send(request, View.CALL_TIMEOUT);
      if (
        method.equals("PUT")
          ? response.status() == 200 && response.isTagged()
          : response.status() == 204
      ) {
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
   * Waits for the clean-up of abandoned locks. It releases no open grant, because its work may
   * still run. Java 17 closes the idle connections when this object is collected.
   */
  @Override
  public void close() {
    cleanUps.forEach(done -> Threads.awaitUninterruptibly(done, CLOSE_WAIT));
  }

  /** Runs the task in the background. The result opens when it has ended. */
  CountDownLatch cleanUp(Runnable task) {
    CountDownLatch done = new CountDownLatch(1);
    cleanUps.add(done);
    Threads.POOL.execute(() -> {
      try {
        task.run();
      } finally {
        cleanUps.remove(done);
        done.countDown();
      }
    });
    return done;
  }

  /** In a thread of its own, so that the listener cannot delay a renewal or a release. */
  void report(CoordException failure) {
    if (onRetry != null) {
      Threads.POOL.execute(() -> onRetry.accept(failure));
    }
  }
}
