package coord;

/** Restricts a write. If it does not hold, the write throws a {@link CoordException}. */
public final class Condition {

  final String header; // null for the query parameter
  final String value;

  private Condition(String header, String value) {
    this.header = header;
    this.value = value;
  }

  /** The node exists, and was not written since it had this generation. */
  public static Condition ifGeneration(long generation) {
    return new Condition("If-Match", "\"" + generation + "\"");
  }

  /** The node does not exist. Only for {@link Cell#put}. */
  public static Condition ifAbsent() {
    return new Condition("If-None-Match", "*");
  }

  /** The grant is still held when the cell applies the write. */
  public static Condition ifHeld(Grant grant) {
    return new Condition(null, "if_seq=" + Gateway.encode(grant.sequencer()));
  }

  /** The lock is still kept when the cell applies the write. */
  public static Condition ifKept(Kept lock) {
    return new Condition(null, "if_seq=" + Gateway.encode(lock.sequencer()));
  }
}
