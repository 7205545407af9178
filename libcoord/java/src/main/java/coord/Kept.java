package coord;

/**
 * A lock that the cell holds for a set time. Nothing renews it, and nothing stops your work when it
 * ends.
 *
 * @param token the fencing token
 * @param sequencer names the lock in {@link Cell#renew} and {@link Cell#unlock}, also in another process
 */
public record Kept(long token, String sequencer) {}
