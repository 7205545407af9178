package coord;

/**
 * Follows a node, its children or a leader. It may skip versions, but never the latest, and it
 * outlasts restarts of the gateway and the cell. It holds nothing between two calls of {@link
 * #next}, so it needs no closing. Closing its client ends it. Only one thread at a time may use it.
 *
 * @param <T> the state that it reports
 */
public final class Watch<T> {

  private final Gateway gateway;
  private final View<T> view;
  private final String path;
  private final Retrier retries;
  private String known;

  Watch(Cell cell, View<T> view, String path) {
    Gateway.checkPath(path);
    this.gateway = cell.gateway;
    this.view = view;
    this.path = path;
    this.retries = new Retrier(cell, cell.lifetime(), false);
  }

  /**
   * Returns the present state at the first call. Each later call waits for another state.
   *
   * @throws CoordException if the first request does not reach the gateway, if the cell refuses, or with {@code CLOSED}
   * @throws InterruptedException which is the way to end a wait
   */
  public T next() throws InterruptedException {
    retries.begin();
    while (true) {
      try {
        View.State<T> state = view.read(gateway, path, known, retries.lifetime);
        retries.succeeded();
        if (!state.etag().equals(known)) {
          known = state.etag();
          return state.value();
        }
      } catch (CoordException e) {
        retries.lifetime.sleep(retries.pauseAfter(e));
      }
    }
  }
}
