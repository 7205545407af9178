package coord;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;

/** The bytes of a connection that does not block. */
class Wire {

  final SocketChannel channel;

  Wire(SocketChannel channel) {
    this.channel = channel;
  }

  /** Returns the number of bytes, which is 0 if none have arrived, and -1 at the end. */
  int read(ByteBuffer into) throws IOException {
    return channel.read(into);
  }

  /** Writes what it can. Returns false if it must be called again when the socket has room. */
  boolean write(ByteBuffer from) throws IOException {
    if (from.hasRemaining()) {
      channel.write(from);
    }
    return !from.hasRemaining();
  }
}
