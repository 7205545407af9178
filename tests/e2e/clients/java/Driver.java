import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import coord.Cell;
import coord.Child;
import coord.Condition;
import coord.CoordException;
import coord.Grant;
import coord.Kept;
import coord.Leader;
import coord.LockLostException;
import coord.LockOptions;
import coord.Loss;
import coord.Node;
import coord.Watch;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Function;

/** The driver of the scenarios for Java; ../README.md has its protocol. An object is one call. */
public final class Driver {

  private static final long STEP_MILLIS = 50;
  private static final Gson JSON = new Gson();
  private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
  private static final Map<String, Driver> CALLS = new ConcurrentHashMap<>();
  private static Cell cell;

  private final JsonObject order;
  private final Thread thread = new Thread(this::run);
  private final BlockingQueue<String> orders = new LinkedBlockingQueue<>();
  private volatile Grant held;

  private Driver(JsonObject order) {
    this.order = order;
  }

  /** Obeys the standard input. */
  public static void main(String[] args) throws IOException {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      Driver next = new Driver(JsonParser.parseString(line).getAsJsonObject());
      Driver call = CALLS.putIfAbsent(next.text("id"), next);
      if (call == null) {
        next.thread.setDaemon(true);
        next.thread.start();
      } else if (next.text("op").equals("cancel")) {
        call.thread.interrupt();
      } else {
        call.orders.add(next.text("op"));
      }
    }
  }

  private static synchronized Cell cell() {
    if (cell == null) {
      boolean reports = System.getenv("REPORT_RETRIES") != null;
      cell = reports ? Cell.builder().onRetry(Driver::reportRetry).build() : Cell.create();
    }
    return cell;
  }

  private String text(String name) {
    return order.has(name) ? order.get(name).getAsString() : "";
  }

  private long number(String name) {
    return order.has(name) ? order.get(name).getAsLong() : 0;
  }

  private Duration duration(String name) {
    return Duration.ofMillis(number(name));
  }

  private void report(String event, Map<String, ?> fields) {
    Map<String, Object> line = new HashMap<>(fields);
    line.put("id", text("id"));
    line.put("event", event);
    OUT.println(JSON.toJson(line));
  }

  private static void reportRetry(Exception failure) {
    Map<String, Object> line = new HashMap<>(describe(failure));
    line.putAll(Map.of("id", "", "event", "retry"));
    OUT.println(JSON.toJson(line));
  }

  private static String word(Loss loss) {
    return loss.reason().name().toLowerCase(Locale.ROOT);
  }

  private static Map<String, ?> describe(Exception failure) {
    if (failure instanceof LockLostException lost) {
      return Map.of("error", lost.code(), "text", lost.getMessage(), "reason", word(lost.loss()));
    }
    String other = failure instanceof InterruptedException ? "CANCELLED" : "THROWN";
    return Map.of(
      "error",
      failure instanceof CoordException e ? e.code() : other,
      "text",
      failure.toString()
    );
  }

  private static Map<String, ?> stateOf(Grant grant) {
    long at = System.currentTimeMillis();
    Map<String, Object> state = new HashMap<>(
      Map.of("at", at, "token", grant.token(), "safe_ms", grant.safeFor().toMillis())
    );
    state.put("tick_ms", grant.tick() != null ? grant.tick().toEpochMilli() : null);
    state.put("reason", grant.lost() ? word(grant.onLoss().join()) : null);
    return state;
  }

  private void step(Grant grant) throws InterruptedException {
    for (int i = 0; i < number("steps") && !grant.lost(); i++) {
      report("step", stateOf(grant));
      grant.awaitLoss(Duration.ofMillis(STEP_MILLIS));
    }
  }

  private void block() throws InterruptedException {
    for (int i = 0; order.has("block_ms") && i < ForkJoinPool.getCommonPoolParallelism(); i++) {
      ForkJoinPool.commonPool()
        .submit(() -> {
          Thread.sleep(number("block_ms"));
          return null;
        });
    }
    Thread.sleep(number("block_ms"));
  }

  private void obey(Grant grant) throws IOException, InterruptedException {
    block();
    held = grant;
    report("granted", stateOf(grant));
    grant.onLoss().thenRun(() -> report("warned", stateOf(grant)));
    boolean cancelled = false;
    for (String op = ""; !op.equals("return");) {
      try {
        op = orders.take();
      } catch (InterruptedException e) {
        cancelled = true;
        op = "";
        report("cancelled", stateOf(grant));
      }
      if (op.equals("throw")) {
        throw new IOException("thrown");
      } else if (op.equals("look")) {
        report("state", stateOf(grant));
      } else if (op.equals("nest")) {
        report(
          "nested",
          cell().tryLock(text("path")).isEmpty() ? Map.of("error", "LOCK_HELD") : Map.of()
        );
      }
    }
    if (cancelled) {
      Thread.currentThread().interrupt();
    }
  }

  private LockOptions options() {
    LockOptions options = LockOptions.defaults();
    options = order.has("try") || order.has("wait_ms")
      ? options.maxWait(duration("wait_ms"))
      : options;
    options = order.has("shared") ? options.shared() : options;
    options = order.has("transient") ? options.transientNode() : options;
    options = order.has("limit") ? options.limit((int) number("limit")) : options;
    options = order.has("ttl_ms") ? options.ttl(duration("ttl_ms")) : options;
    options = order.has("async_release") ? options.asyncRelease() : options;
    options = order.has("note") ? options.note(text("note")) : options;
    return order.has("margin_ms") ? options.margin(duration("margin_ms")) : options;
  }

  private boolean once() throws IOException, InterruptedException {
    Cell.Work<IOException> work = order.has("steps") ? this::step : this::obey;
    return order.has("tick_ms")
      ? cell().once(text("path"), Instant.ofEpochMilli(number("tick_ms")), options(), work)
      : cell().once(text("path"), duration("period_ms"), options(), work);
  }

  private void hold(Cell.Work<IOException> work) throws IOException, InterruptedException {
    LockOptions options = options();
    if (text("op").equals("lead")) {
      cell().lead(text("path"), text("value"), options, work);
      return;
    }
    try (Grant grant = cell().lock(text("path"), options)) {
      work.run(grant);
    }
  }

  private Condition[] conditions() {
    List<Condition> conditions = new ArrayList<>();
    if (order.has("if_generation")) {
      conditions.add(Condition.ifGeneration(number("if_generation")));
    }
    if (order.has("if_absent")) {
      conditions.add(Condition.ifAbsent());
    }
    if (order.has("if_held")) {
      conditions.add(Condition.ifHeld(CALLS.get(text("if_held")).held));
    }
    return conditions.toArray(Condition[]::new);
  }

  private static String base64(Node node) {
    return Base64.getEncoder().encodeToString(node.content());
  }

  private static Object showNode(Optional<Node> node) {
    return node.map(n -> Map.of("content", base64(n), "generation", n.generation())).orElse(null);
  }

  private static Object showLeader(Optional<Leader> leader) {
    return leader.map(l -> Map.of("value", l.value(), "token", l.token())).orElse(null);
  }

  private static Object showChildren(List<Child> children) {
    return children
      .stream()
      .map(c -> Map.of("name", c.name(), "content", base64(c.node()), "held", c.held()))
      .toList();
  }

  private <T> Object follow(Watch<T> watch, Function<T, Object> show) throws InterruptedException {
    while (true) {
      Object value = show.apply(watch.next());
      report("value", value != null ? Map.of("value", value) : Map.of());
    }
  }

  private List<Long> cycle() throws InterruptedException {
    List<Long> times = new ArrayList<>();
    while (times.size() < number("count")) {
      long began = System.nanoTime();
      cell().lock(text("path").replace("#", Integer.toString(times.size())), options()).close();
      times.add((System.nanoTime() - began) / 1000);
    }
    return times;
  }

  private static Object inspect(Grant grant) throws InterruptedException {
    boolean hasEnded =
      grant.lost() && grant.onEnd().isDone() && grant.awaitLoss(Duration.ofDays(1));
    return Map.of("has_ended", hasEnded, "is_alarm", grant.onLoss().isDone());
  }

  private void serve() throws IOException, InterruptedException {
    while (orders.isEmpty()) {
      hold(grant -> {
        cell().get(text("path"));
        Thread.sleep(4 * STEP_MILLIS);
      });
      report("served", Map.of());
    }
  }

  /** Follows the advice of onLoss. With "polls", the work may return before the interrupt comes. */
  private void awaitInterrupt(Grant grant) throws InterruptedException {
    grant.onLoss().thenRun(thread::interrupt);
    report("granted", stateOf(grant));
    while (!text("interrupts").equals("polls") || !grant.lost()) {
      if (text("interrupts").equals("polls")) {
        Thread.yield();
      } else {
        orders.take();
      }
    }
  }

  private void repeat() throws IOException, InterruptedException {
    while (true) {
      try {
        hold(this::step);
      } catch (CoordException e) {
        report("round", describe(e));
      }
      Thread.sleep(4 * STEP_MILLIS);
    }
  }

  private Object perform() throws IOException, InterruptedException {
    String path = text("path");
    boolean watch = order.has("watch");
    if (text("op").equals("once")) {
      return once();
    }
    switch (order.has("steps") ? "repeat" : text("op")) {
      case "get":
        return watch ? follow(cell().watch(path), Driver::showNode) : showNode(cell().get(path));
      case "leader":
        return watch
          ? follow(cell().watchLeader(path), Driver::showLeader)
          : showLeader(cell().leader(path));
      case "children":
        return watch
          ? follow(cell().watchChildren(path), Driver::showChildren)
          : showChildren(cell().children(path));
      case "put":
        return cell().put(path, text("content"), conditions());
      case "keep":
        Kept kept = cell().keep(path, duration("keep_ms"), options());
        return Map.of("token", kept.token(), "sequencer", kept.sequencer());
      case "renew":
        cell().renew(text("sequencer"), duration("keep_ms"));
        return null;
      case "unlock":
        cell().unlock(text("sequencer"));
        return null;
      case "serve":
        serve();
        return null;
      case "inspect":
        return inspect(CALLS.get(text("if_held")).held);
      case "cycles":
        return cycle();
      case "delete":
        cell().delete(path, conditions());
        return null;
      case "close":
        cell().close();
        return null;
      case "repeat":
        repeat();
        return null;
      default:
        hold(order.has("interrupts") ? this::awaitInterrupt : this::obey);
        return null;
    }
  }

  private void run() {
    try {
      Object result = perform();
      report("done", result != null ? Map.of("result", result) : Map.of());
    } catch (IOException | InterruptedException | RuntimeException e) {
      report("done", describe(e));
    }
  }
}
