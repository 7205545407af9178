package coord;

/**
 * The winner of an election. It tells where to send requests. Only a {@link Grant} tells a process
 * that it may work.
 *
 * @param value what it gave to {@link Cell#lead}
 * @param token the fencing token of its grant
 * @param sequencer the sequencer of its grant
 */
public record Leader(String value, long token, String sequencer) {}
