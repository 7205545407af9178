package coord;

/** The work was told to stop, because its lock was about to pass on. */
public final class LockLostException extends CoordException {

  private static final long serialVersionUID = 1L;

  private final Loss loss;

  /** Makes one, for example for a fake in your tests. */
  public LockLostException(Loss loss) {
    super(LOST, loss.toString());
    this.loss = loss;
  }

  /** Returns why the lock was lost. */
  public Loss loss() {
    return loss;
  }
}
