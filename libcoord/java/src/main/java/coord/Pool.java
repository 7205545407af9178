package coord;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.channels.SocketChannel;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;

/**
 * The connections to one gateway. Their number has no limit, so no request waits for another. Only
 * {@link #lookUp} may be called from outside the {@link Loop}.
 *
 * <p>The JDK's HttpClient does not serve: it needs a thread for each request that waits, or else
 * completes it in the common pool, which the application's work can fill.
 */
final class Pool {

  private static final int MAX_IDLE = 256; // further ones are closed
  // URI.getHost() refuses a name with an underscore, as Docker Compose makes them.
  private static final Pattern AUTHORITY = Pattern.compile(
    "(\\[[^\\]]+\\]|\\w[\\w.-]*)(?::(\\d{1,5})?)?"
  );

  private final String host;
  private final int port;
  private final SSLContext tls; // null without TLS
  private final Deque<Connection> idle = new ArrayDeque<>();
  private final AtomicBoolean isRefreshing = new AtomicBoolean();
  private volatile List<InetSocketAddress> addresses = List.of(); // empty until the name was found
  private InetSocketAddress preferred; // the one that was reached last, or null

  Pool(URI uri) {
    boolean isSecure = uri.getScheme().equals("https");
    Matcher parts = AUTHORITY.matcher(uri.getRawAuthority());
    if (!parts.matches()) {
      throw new IllegalArgumentException(uri.toString());
    }
    host = parts.group(1).replace("[", "").replace("]", "");
    port = parts.group(2) != null ? Integer.parseInt(parts.group(2)) : isSecure ? 443 : 80;
    try {
      tls = isSecure ? SSLContext.getDefault() : null;
    } catch (NoSuchAlgorithmException e) {
      throw new CoordException(CoordException.INVALID, "cannot set up TLS: " + e, e);
    }
  }

  /** Whether it is a host, with or without a port. It may be null. */
  static boolean isAuthority(String authority) {
    Matcher parts = AUTHORITY.matcher(authority != null ? authority : "");
    return parts.matches() && (parts.group(2) == null || Integer.parseInt(parts.group(2)) <= 65535);
  }

  /** Blocks, so a caller does it before its request. Renewals use the last result. */
  void lookUp() {
    try {
      addresses = Arrays.stream(InetAddress.getAllByName(host))
        .map(found -> new InetSocketAddress(found, port))
        .toList();
    } catch (UnknownHostException e) {
      return; // the last result stays
    }
  }

  /**
   * Returns the last result in the order to try, and looks the name up for the next connection, as it
   * may have moved.
   */
  List<InetSocketAddress> addresses() throws UnknownHostException {
    if (!isRefreshing.getAndSet(true)) {
      Threads.LOOKUPS.execute(() -> {
        isRefreshing.set(false);
        lookUp();
      });
    }
    List<InetSocketAddress> ordered = new ArrayList<>(addresses);
    if (ordered.isEmpty()) {
      throw new UnknownHostException("unknown host");
    }
    if (ordered.remove(preferred)) {
      ordered.add(0, preferred);
    }
    return ordered;
  }

  /** Later connections try this address first, so that a silent one delays only the first. */
  void prefer(InetSocketAddress reached) {
    preferred = reached;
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
