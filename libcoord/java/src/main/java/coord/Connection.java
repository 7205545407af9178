package coord;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.BiConsumer;

/** One HTTP connection, with at most one request. Only the {@link Loop} uses it. */
final class Connection {

  private static final long CONNECT_TIMEOUT = Duration.ofSeconds(5).toNanos();
  private static final long IDLE_TIMEOUT = Duration.ofSeconds(60).toNanos(); // below the gateway's
  private static final ByteBuffer INPUT = ByteBuffer.allocate(64 << 10);

  private final Pool pool;
  private SocketChannel channel;
  private SelectionKey key;
  private Wire wire; // null until it is connected
  private Loop.Timer timer;

  // Of the attempt to connect.
  private final Deque<InetSocketAddress> untried = new ArrayDeque<>();
  private InetSocketAddress address;
  private long connectDeadline;

  // Of the request, if there is one.
  private BiConsumer<Gateway.Response, IOException> done;
  private ByteBuffer output;
  private ResponseReader reader;
  private long deadline;

  Connection(Pool pool) {
    this.pool = pool;
  }

  /** Calls {@code then} once, with the answer or the failure. */
  void send(ByteBuffer request, Duration timeout, BiConsumer<Gateway.Response, IOException> then) {
    done = then;
    output = request;
    reader = new ResponseReader();
    deadline = System.nanoTime() + timeout.toNanos();
    try {
      if (wire != null) {
        awaitAnswer();
        write();
      } else {
        connectDeadline = System.nanoTime() + Math.min(CONNECT_TIMEOUT, timeout.toNanos());
        untried.addAll(pool.addresses());
        connectNext();
      }
    } catch (IOException | RuntimeException e) {
      fail(e);
    }
  }

  /** Ends the request with a failure, if it is still under way. */
  void cancel(BiConsumer<Gateway.Response, IOException> request) {
    if (done == request) {
      untried.clear();
      fail(new IOException("cancelled"));
    }
  }

  /** Of an idle connection. If the other side has closed it, it is closed here too. */
  boolean isAlive() {
    try {
      if (wire.read(INPUT.clear()) == 0) {
        return true;
      }
      close();
    } catch (IOException e) {
      close();
    }
    return false;
  }

  void close() {
    pool.remove(this);
    if (timer != null) {
      timer.cancel();
    }
    try {
      if (channel != null) {
        channel.close();
      }
    } catch (IOException e) {
      channel = null; // its descriptor is freed all the same
    }
  }

  /** Each address gets an equal share of the time that is left. */
  private void connectNext() throws IOException {
    setTimer((connectDeadline - System.nanoTime()) / untried.size(), () ->
      fail(new HttpConnectTimeoutException("connect timed out"))
    );
    address = untried.remove();
    channel = SocketChannel.open();
    channel.configureBlocking(false);
    channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
    key = Threads.LOOP.register(channel, this::onReady);
    key.interestOps(SelectionKey.OP_CONNECT);
    if (channel.connect(address)) {
      onReady();
    }
  }

  private void onReady() {
    if (done == null) {
      isAlive();
      return;
    }
    Gateway.Response response = null;
    try {
      if (wire == null && channel.finishConnect()) {
        untried.clear();
        pool.prefer(address);
        wire = pool.wire(channel);
        awaitAnswer();
      }
      if (wire != null) {
        response = read();
      }
      if (wire != null && response == null) {
        write();
      }
    } catch (IOException | RuntimeException e) {
      fail(e);
    }
    if (response != null && response.resumes() && response.status() == 408) {
      // A restarting gateway leaves this on an idle connection.
      fail(new ConnectException("it has closed the connection before the request"));
    } else if (response != null) {
      finish(response, null);
    }
  }

  private void awaitAnswer() {
    setTimer(deadline - System.nanoTime(), () -> fail(new HttpTimeoutException("request timed out"))
    );
  }

  private Gateway.Response read() throws IOException {
    for (int count = wire.read(INPUT.clear()); count != 0; count = wire.read(INPUT.clear())) {
      Gateway.Response response = count < 0 ? reader.takeEnd() : reader.take(INPUT.flip());
      if (response != null) {
        return response;
      }
    }
    return null;
  }

  private void write() throws IOException {
    key.interestOps(SelectionKey.OP_READ | (wire.write(output) ? 0 : SelectionKey.OP_WRITE));
  }

  private void setTimer(long nanos, Runnable task) {
    if (timer != null) {
      timer.cancel();
    }
    timer = Threads.LOOP.schedule(nanos, task);
  }

  /** The type of the failure tells whether the request may have been sent. */
  private void fail(Exception cause) {
    if (!untried.isEmpty()) {
      close();
      try {
        connectNext();
      } catch (IOException | RuntimeException e) {
        fail(e);
      }
      return;
    }
    IOException failure = cause instanceof IOException io ? io : new IOException(cause);
    if (
      wire == null && !(cause instanceof ConnectException || cause instanceof HttpTimeoutException)
    ) {
      failure = new ConnectException(cause.getMessage());
      failure.initCause(cause);
    }
    finish(null, failure);
  }

  private void finish(Gateway.Response response, IOException failure) {
    BiConsumer<Gateway.Response, IOException> then = done;
    if (failure == null && reader.isReusable() && !output.hasRemaining() && pool.offer(this)) {
      setTimer(IDLE_TIMEOUT, this::close);
      key.interestOps(SelectionKey.OP_READ);
    } else {
      close();
    }
    done = null;
    output = null;
    reader = null;
    then.accept(response, failure);
  }
}
