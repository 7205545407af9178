package coord;

/**
 * A node in a listing.
 *
 * @param name the last part of its path
 * @param node its content
 * @param held whether somebody holds its lock. A service instance that has registered with {@link
 *     Cell#lead} is alive while its node is held.
 */
public record Child(String name, Node node, boolean held) {}
