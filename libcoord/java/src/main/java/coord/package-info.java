/**
 * Locks, elections, nodes and watches in a Coord cell. The client talks to {@code coordctl
 * gateway}, which runs beside the application. Start with {@link coord.Cell}.
 *
 * <pre>{@code
 * Cell cell = Cell.create();
 * try (Grant grant = cell.lock("/orders/4711", Duration.ofSeconds(5))) {
 *   ship(grant.token());
 * }
 * }</pre>
 */
package coord;
