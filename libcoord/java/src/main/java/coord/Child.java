package coord;

/**
 * A node in a listing.
 *
 * @param name the last part of its path
 * @param node its content
 * @param held whether somebody holds its lock, or it is ephemeral. A service instance is alive
 *     while its node is held, however it has registered.
 */
public record Child(String name, Node node, boolean held) {}
