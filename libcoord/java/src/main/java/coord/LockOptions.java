package coord;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/** How a lock is taken. It is immutable: each method returns a changed copy. */
public final class LockOptions {

  private static final Duration MIN_TTL = Duration.ofSeconds(2);
  private static final Duration MAX_TTL = Duration.ofSeconds(60);
  private static final Duration FOREVER = Duration.ofDays(100 * 365);
  private static final LockOptions DEFAULTS = new LockOptions(
    new JsonObject(),
    FOREVER,
    Duration.ofSeconds(12),
    null,
    true
  );

  private final JsonObject fields;
  private final Duration margin; // null: the default
  final Duration maxWait;
  final Duration ttl;
  final boolean awaitsRelease;

  private LockOptions(
    JsonObject fields,
    Duration maxWait,
    Duration ttl,
    Duration margin,
    boolean awaitsRelease
  ) {
    this.fields = fields;
    this.maxWait = maxWait;
    this.ttl = ttl;
    this.margin = margin;
    this.awaitsRelease = awaitsRelease;
  }

  /** Returns the options of an exclusive lock that waits without a limit. */
  public static LockOptions defaults() {
    return DEFAULTS;
  }

  /** Takes the lock together with other shared holders. */
  public LockOptions shared() {
    return with(copy -> copy.addProperty("shared", true));
  }

  /** Removes the lock's node with its last holder. Use it for paths that are locked only once. */
  public LockOptions transientNode() {
    return with(copy -> copy.addProperty("transient", true));
  }

  /** Makes the lock a semaphore with so many permits. All callers must give the same number. */
  public LockOptions limit(int permits) {
    return with(copy -> copy.addProperty("limit", permits));
  }

  /** Keeps the lock unavailable so much longer if its holder dies. */
  public LockOptions delay(Duration delay) {
    return with(copy -> copy.addProperty("delay_ms", delay.toMillis()));
  }

  /** Says why a lock is kept, for those who list it. Only {@link Cell#keep} takes it. */
  public LockOptions note(String text) {
    Gateway.checkText("note", text);
    return with(copy -> copy.addProperty("note", text));
  }

  /** Fails with {@code TIMEOUT} after waiting so long. With zero, a held lock is {@code LOCK_HELD}. */
  public LockOptions maxWait(Duration wait) {
    return new LockOptions(
      fields,
      wait.compareTo(FOREVER) < 0 ? wait : FOREVER,
      ttl,
      margin,
      awaitsRelease
    );
  }

  /** Sets how long the lock stays held after its holder has died: 2 to 60 seconds; by default 12. */
  public LockOptions ttl(Duration lease) {
    return new LockOptions(fields, maxWait, Objects.requireNonNull(lease), margin, awaitsRelease);
  }

  /**
   * Sets how long before the end of the safe time the grant counts as lost. The default is a sixth
   * of the {@link #ttl(Duration) ttl}, and the limit is a quarter.
   */
  public LockOptions margin(Duration warning) {
    return new LockOptions(fields, maxWait, ttl, Objects.requireNonNull(warning), awaitsRelease);
  }

  /**
   * Makes {@link Grant#close} return when the gateway has the release, and not when the cell has
   * applied it. The sequencer then stays valid for a moment.
   */
  public LockOptions asyncRelease() {
    return new LockOptions(fields, maxWait, ttl, margin, false);
  }

  Duration margin() {
    return margin != null ? margin : ttl.dividedBy(6);
  }

  LockOptions candidate(String value) {
    Gateway.checkText("value", value);
    return with(copy -> copy.addProperty("value", value));
  }

  /** Returns a copy of the request's fields that were set. */
  JsonObject fields() {
    return fields.deepCopy();
  }

  boolean isExclusive() {
    return !fields.has("shared") && !fields.has("limit");
  }

  boolean isLimited() {
    return !isTry() && maxWait.compareTo(FOREVER) < 0;
  }

  boolean isTry() {
    return maxWait.isZero() || maxWait.isNegative();
  }

  /** Checks the options, and returns the body of the request for a claim. */
  String body(String path) {
    Gateway.checkPath(path);
    if (ttl.compareTo(MIN_TTL) < 0 || ttl.compareTo(MAX_TTL) > 0) {
      throw new CoordException(CoordException.INVALID, "ttl: must be from 2 to 60 seconds");
    }
    if (margin().compareTo(Duration.ZERO) <= 0 || margin().compareTo(ttl.dividedBy(4)) > 0) {
      throw new CoordException(
        CoordException.INVALID,
        "margin: must be positive, and at most a quarter of the ttl of " + ttl.toMillis() + " ms"
      );
    }
    JsonObject body = fields.deepCopy();
    body.addProperty("path", path);
    body.addProperty("try", isTry());
    body.addProperty("ttl_ms", ttl.toMillis());
    return body.toString();
  }

  private LockOptions with(Consumer<JsonObject> change) {
    JsonObject copy = fields.deepCopy();
    change.accept(copy);
    return new LockOptions(copy, maxWait, ttl, margin, awaitsRelease);
  }
}
