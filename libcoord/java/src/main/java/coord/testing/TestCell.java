package coord.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import coord.Cell;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * An empty cell with a gateway, on free loopback ports, for a test in any framework. It runs {@code
 * coordd} and {@code coordctl} from the folder {@code COORD_BIN}, or else from {@code PATH}.
 */
public final class TestCell implements AutoCloseable {

  // Below the ports that the kernel gives to outgoing connections.
  private static final int FIRST_PORT = 10_000;
  private static final int LAST_PORT = 32_000;
  private static final int MAX_STARTS = 10; // if the ports are taken
  private static final Duration READY_TIMEOUT = Duration.ofMinutes(1);
  private static final long READY_PAUSE_MILLIS = 10;

  private final int port = ThreadLocalRandom.current().nextInt(FIRST_PORT, LAST_PORT);
  private final Cell cell = Cell.builder().address(address()).build();
  private final Path folder = Files.createTempDirectory("coord-");
  private final Path log = folder.resolve("log");
  private final Thread stopAtExit = new Thread(this::stop);
  private volatile Process dev;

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
        String said = server.said();
        if (attempt == MAX_STARTS || !said.contains("is taken")) {
          throw new IOException("coordd dev did not start: " + said);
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

  /**
   * Takes the lock by force, so its holders are warned with the reason {@code REVOKED}. It does not
   * wait for them, and the work under the lock may call it.
   *
   * @throws IOException if nobody holds the lock
   */
  public void revoke(String path) throws IOException {
    Process force = command(
      "coordctl",
      "--endpoints",
      "127.0.0.1:" + port,
      "unlock",
      "--force",
      "--wait",
      "0s",
      "--",
      path
    ).start();
    String said = new String(force.getInputStream().readAllBytes(), UTF_8);
    // A callback of the loss may interrupt this thread, and that interrupt is the work's.
    if (force.onExit().join().exitValue() != 0 && !said.contains(": revoked, but session")) {
      throw new IOException("cannot revoke \"" + path + "\": " + said);
    }
  }

  /** Closes the client, stops the server, and removes its data. */
  @Override
  public void close() {
    cell.close();
    stop();
    Runtime.getRuntime().removeShutdownHook(stopAtExit);
  }

  private boolean launch() throws IOException, InterruptedException {
    Runtime.getRuntime().addShutdownHook(stopAtExit);
    dev = command(
      "coordd",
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
      .redirectOutput(log.toFile())
      .start();
    long end = System.nanoTime() + READY_TIMEOUT.toNanos();
    while (!dev.waitFor(READY_PAUSE_MILLIS, TimeUnit.MILLISECONDS) && end - System.nanoTime() > 0) {
      if (said().lines().anyMatch("ready"::equals)) {
        return true;
      }
    }
    return false;
  }

  private String said() throws IOException {
    return new String(Files.readAllBytes(log), UTF_8);
  }

  private void stop() {
    if (dev != null) {
      dev.destroy();
      dev.onExit().join();
    }
    try (Stream<Path> files = Files.walk(folder)) {
      files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
    } catch (IOException e) {
      return; // it was removed before
    }
  }

  private static ProcessBuilder command(String name, String... arguments) {
    String bin = System.getenv().getOrDefault("COORD_BIN", "");
    List<String> words = new ArrayList<>(List.of(bin.isEmpty() ? name : bin + "/" + name));
    words.addAll(List.of(arguments));
    ProcessBuilder command = new ProcessBuilder(words).redirectErrorStream(true);
    command.environment().keySet().removeAll(List.of("COORD_TLS", "COORD_CELL"));
    return command;
  }
}
