package coord;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.List;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;

/** A connection to a proxy with TLS. Reading drives the handshake, so a write must follow each read. */
final class TlsWire extends Wire {

  private final SSLEngine engine;
  private final ByteBuffer received; // is being filled
  private final ByteBuffer unsent; // is being drained

  TlsWire(SocketChannel channel, SSLContext context, String host, int port) throws SSLException {
    super(channel);
    engine = context.createSSLEngine(host, port);
    engine.setUseClientMode(true);
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    // The engine itself tells the proxy only a name that has a dot.
    if (host.matches("[A-Za-z0-9-]*[A-Za-z][A-Za-z0-9-]*")) {
      parameters.setServerNames(List.of(new SNIHostName(host)));
    }
    engine.setSSLParameters(parameters);
    received = ByteBuffer.allocate(2 * engine.getSession().getPacketBufferSize());
    unsent = ByteBuffer.allocate(received.capacity()).flip();
    engine.beginHandshake();
  }

  @Override
  int read(ByteBuffer into) throws IOException {
    while (true) {
      HandshakeStatus status = engine.getHandshakeStatus();
      if (status == HandshakeStatus.NEED_TASK) {
        engine.getDelegatedTask().run();
      } else if (status == HandshakeStatus.NEED_WRAP) {
        if (!super.write(unsent)) {
          return 0;
        }
        wrap(ByteBuffer.allocate(0));
      } else {
        SSLEngineResult result = engine.unwrap(received.flip(), into);
        received.compact();
        if (result.bytesProduced() > 0) {
          return result.bytesProduced();
        } else if (result.getStatus() == SSLEngineResult.Status.BUFFER_UNDERFLOW) {
          int count = super.read(received);
          if (count <= 0) {
            return count;
          }
        } else if (result.getStatus() != SSLEngineResult.Status.OK) {
          return -1;
        }
      }
    }
  }

  @Override
  boolean write(ByteBuffer from) throws IOException {
    while (super.write(unsent)) {
      HandshakeStatus status = engine.getHandshakeStatus();
      boolean hasData = from.hasRemaining() && status == HandshakeStatus.NOT_HANDSHAKING;
      if (!hasData && status != HandshakeStatus.NEED_WRAP) {
        return true;
      }
      wrap(from);
    }
    return false;
  }

  private void wrap(ByteBuffer from) throws SSLException {
    SSLEngineResult result = engine.wrap(from, unsent.clear());
    unsent.flip();
    if (result.getStatus() != SSLEngineResult.Status.OK) {
      throw new SSLException("the connection was closed");
    }
  }
}
