package coord;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.channels.SocketChannel;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.net.ssl.SSLContext;

/**
 * The connections to one address. Their number has no limit, so no request waits for another. Only
 * {@link #lookUp} may be called from outside the {@link Loop}.
 *
 * <p>The JDK's HttpClient does not serve: it needs a thread for each request that waits, or else
 * completes it in the common pool, which the application's work can fill.
 */
final class Pool {

  private static final int MAX_IDLE = 256; // further ones are closed

  private final String host;
  private final int port;
  private final SSLContext tls; // null without TLS
  private final Deque<Connection> idle = new ArrayDeque<>();
  private final AtomicBoolean isRefreshing = new AtomicBoolean();
  private volatile InetSocketAddress address; // null until the name was found

  Pool(URI uri) {
    boolean isSecure = uri.getScheme().equals("https");
    host = uri.getHost().replace("[", "").replace("]", "");
    port = uri.getPort() >= 0 ? uri.getPort() : isSecure ? 443 : 80;
    try {
      tls = isSecure ? SSLContext.getDefault() : null;
    } catch (NoSuchAlgorithmException e) {
      throw new CoordException(CoordException.INVALID, "cannot set up TLS: " + e, e);
    }
  }

  /** Blocks, so a caller does it before its request. Renewals use the last result. */
  void lookUp() {
    InetSocketAddress found = new InetSocketAddress(host, port);
    if (!found.isUnresolved()) {
      address = found;
    }
  }

  /** Returns the last result, and looks the name up for the next connection, as it may have moved. */
  InetSocketAddress address() throws UnknownHostException {
    if (!isRefreshing.getAndSet(true)) {
      Threads.LOOKUPS.execute(() -> {
        isRefreshing.set(false);
        lookUp();
      });
    }
    if (address == null) {
      throw new UnknownHostException("unknown host");
    }
    return address;
  }

  Wire wire(SocketChannel channel) throws IOException {
    return tls == null ? new Wire(channel) : new TlsWire(channel, tls, host, port);
  }

  Connection take() {
    for (Connection known = idle.pollFirst(); known != null; known = idle.pollFirst()) {
      if (known.isAlive()) {
        return known;
      }
    }
    return new Connection(this);
  }

  boolean offer(Connection connection) {
    return idle.size() < MAX_IDLE && idle.offerFirst(connection);
  }

  void remove(Connection connection) {
    idle.remove(connection);
  }

  void closeIdle() {
    List.copyOf(idle).forEach(Connection::close);
  }
}
