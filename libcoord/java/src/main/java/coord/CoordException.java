package coord;

import java.net.ConnectException;
import java.net.http.HttpConnectTimeoutException;
import java.util.Set;

/** A failed call. {@link #code()} tells its kind; the cell has more codes than those named here. */
public class CoordException extends RuntimeException {

  /** The lock is held, and the caller did not want to wait. */
  public static final String LOCK_HELD = "LOCK_HELD";
  /** The lock was not granted in time, or the cell was too slow. */
  public static final String TIMEOUT = "TIMEOUT";
  /** The code of {@link LockLostException}. */
  public static final String LOST = "LOST";
  /** {@link Cell#close} has ended the campaign or watch. */
  public static final String CLOSED = "CLOSED";
  /** The node does not exist. */
  public static final String NO_NODE = "NO_NODE";
  /** {@link Condition#ifAbsent} does not hold. */
  public static final String NODE_EXISTS = "NODE_EXISTS";
  /** {@link Condition#ifGeneration} does not hold. */
  public static final String BAD_GENERATION = "BAD_GENERATION";
  /** {@link Condition#ifHeld} does not hold, or a kept lock has ended. */
  public static final String STALE_SEQUENCER = "STALE_SEQUENCER";
  /** The node has children. */
  public static final String NOT_EMPTY = "NOT_EMPTY";
  /** A path, an option, the address or the token file is invalid. */
  public static final String INVALID = "INVALID";
  /** The gateway or the cell is too old for the call. */
  public static final String UNSUPPORTED = "UNSUPPORTED";
  /** The token or an access list refuses the call. */
  public static final String PERMISSION = "PERMISSION";
  /** No gateway answers at the address. */
  public static final String UNREACHABLE = "UNREACHABLE";
  /** The gateway answers, but the cell does not serve. */
  public static final String UNAVAILABLE = "UNAVAILABLE";
  /** A write has got no answer, and may have been applied. */
  public static final String MAYBE_APPLIED = "MAYBE_APPLIED";

  private static final long serialVersionUID = 1L;
  private static final Set<String> TEMPORARY = Set.of(
    UNREACHABLE,
    UNAVAILABLE,
    TIMEOUT,
    MAYBE_APPLIED,
    "THROTTLED",
    "EXPIRED",
    "JEOPARDY",
    "CANCELLED",
    "INSTANCE_GONE"
  );

  private final String code;

  /** Makes one, for example for a fake in your tests. */
  public CoordException(String code, String message) {
    this(code, message, null);
  }

  /** Makes one with a cause, which may be null. */
  public CoordException(String code, String message, Throwable cause) {
    super(message, cause);
    this.code = code;
  }

  /** Returns the constant name of the failure, such as {@link #TIMEOUT}. */
  public String code() {
    return code;
  }

  /** Whether the same request may succeed later. */
  boolean isTemporary() {
    return TEMPORARY.contains(code);
  }

  /** Whether the request cannot have reached a gateway. */
  boolean isUnsent() {
    return (
      getCause() instanceof ConnectException || getCause() instanceof HttpConnectTimeoutException
    );
  }
}
