package coord.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import coord.Cell;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * An empty cell with a gateway, on free loopback ports, for a test in any framework. It runs {@code
 * coordd} and {@code coordctl} from the folder {@code COORD_BIN}, or else from {@code PATH}. The cell
 * stops when the JVM ends, even if that is killed.
 */
public final class TestCell implements AutoCloseable {

  // Below the ports that the kernel gives to outgoing connections.
  private static final int FIRST_PORT = 10_000;
  private static final int LAST_PORT = 32_000;
  private static final int MAX_STARTS = 10; // if the ports are taken
  private static final Duration READY_TIMEOUT = Duration.ofMinutes(1);
  private static final long READY_PAUSE_MILLIS = 10;
  private static final int EXIT_PORT_TAKEN = 10; // coordd's exit status
  private static final Pattern TOKEN_LINE = Pattern.compile("(?m)^http token: (\\w+)");

  // A shell script that runs its arguments until its input has a line or ends. The kernel ends that
  // input when this process dies in any way. After such a stop, the script removes the folder $0.
  // It exits with the command's status.
  private static final String SUPERVISOR =
    """
    exec 3<&0
    trap '' HUP INT
    "$@" 3<&- & dev=$!
    { read -r _ <&3; kill $dev; } >/dev/null 2>&1 & reader=$!
    exec >/dev/null 2>&1
    wait $dev; status=$?
    kill $reader; wait
    [ $status != 0 ] || command -p rm -rf -- "$0"
    exit $status
    """;

  private final int port = ThreadLocalRandom.current().nextInt(FIRST_PORT, LAST_PORT);
  private final Path folder = Files.createTempDirectory("coord-");
  private final Path log = folder.resolve("log");
  private final Thread stopAtExit = new Thread(this::stop);
  private volatile Process dev;
  private volatile Path tokenFile; // null if the gateway needs no token
  private volatile Cell cell; // null until the server is ready

  private TestCell() throws IOException {}

  /** Starts {@code coordd dev}, and returns when it serves. */
  public static TestCell start() throws IOException, InterruptedException {
    for (int attempt = 1;; attempt++) {
      TestCell server = new TestCell();
      boolean isReady = false;
      try {
        isReady = server.launch();
        if (isReady) {
          return server;
        }
        if (
          attempt == MAX_STARTS || server.dev.isAlive() || server.dev.exitValue() != EXIT_PORT_TAKEN
        ) {
          throw new IOException("coordd dev did not start: " + server.said());
        }
      } finally {
        if (!isReady) {
          server.close();
        }
      }
    }
  }

  /** Returns a client of it. */
  public Cell cell() {
    return cell;
  }

  /** Returns the gateway's address, for {@link Cell.Builder#address} or {@code COORD_GATEWAY}. */
  public String address() {
    return "http://127.0.0.1:" + (port + 1);
  }

  /** Returns the file with the gateway's token, if {@code coordd} runs in a container. */
  public Optional<Path> tokenFile() {
    return Optional.ofNullable(tokenFile);
  }

  /**
   * Takes the lock by force, so its holders are warned with the reason {@code REVOKED}. It does not
   * wait for them, and the work under the lock may call it.
   *
   * @throws IOException if nobody holds the lock
   */
  public void revoke(String path) throws IOException {
    Process force = command(
      program("coordctl"),
      "--endpoints",
      "127.0.0.1:" + port,
      "-o",
      "json",
      "unlock",
      "--force",
      "--wait",
      "0s",
      "--",
      path
    ).start();
    // coordctl prints a result only if it has revoked the lock. Its exit status does not tell,
    // because that is also 1 while the revoked holder remains.
    boolean isRevoked = force.getInputStream().readAllBytes().length > 0;
    String complaint = new String(force.getErrorStream().readAllBytes(), UTF_8);
    // A callback of the loss may interrupt this thread, and that interrupt is the work's.
    force.onExit().join();
    if (!isRevoked) {
      throw new IOException("cannot revoke \"" + path + "\": " + complaint);
    }
  }

  /** Closes the client, stops the server, and removes its data. */
  @Override
  public void close() {
    if (cell != null) {
      cell.close();
    }
    stop();
    Runtime.getRuntime().removeShutdownHook(stopAtExit);
  }

  private boolean launch() throws IOException, InterruptedException {
    Runtime.getRuntime().addShutdownHook(stopAtExit);
    dev = command(
      "/bin/sh",
      "-c",
      SUPERVISOR,
      folder.toString(),
      program("coordd"),
      "dev",
      "--dir",
      folder.resolve("cell").toString(),
      "--members",
      "1",
      "--port",
      "" + port,
      "--http",
      "" + (port + 1)
    )
      .redirectErrorStream(true)
      .redirectOutput(log.toFile())
      .start();
    long end = System.nanoTime() + READY_TIMEOUT.toNanos();
    while (!dev.waitFor(READY_PAUSE_MILLIS, TimeUnit.MILLISECONDS) && end - System.nanoTime() > 0) {
      if (said().lines().anyMatch("ready"::equals)) {
        cell = newClient();
        return true;
      }
    }
    return false;
  }

  /** Copies the token that coordd has printed, if any. Its own file may be inside a container. */
  private Cell newClient() throws IOException {
    Cell.Builder builder = Cell.builder().address(address());
    Matcher token = TOKEN_LINE.matcher(said());
    if (token.find()) {
      tokenFile = Files.writeString(folder.resolve("token"), token.group(1));
      builder.tokenFile(tokenFile);
    }
    return builder.build();
  }

  private String said() throws IOException {
    return new String(Files.readAllBytes(log), UTF_8);
  }

  private void stop() {
    if (dev != null) {
      try {
        dev.getOutputStream().close();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      dev.onExit().join();
    }
    try (Stream<Path> files = Files.walk(folder)) {
      files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
    } catch (IOException e) {
      return; // it was removed before
    }
  }

  private static String program(String name) {
    String bin = System.getenv().getOrDefault("COORD_BIN", "");
    return bin.isEmpty() ? name : bin + "/" + name;
  }

  private static ProcessBuilder command(String... words) {
    ProcessBuilder command = new ProcessBuilder(words);
    command.environment().keySet().removeAll(List.of("COORD_TLS", "COORD_CELL"));
    return command;
  }
}
