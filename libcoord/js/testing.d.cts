import { Cell } from "./index.cjs";

/**
 * An empty cell with a gateway, on free loopback ports. It runs `coordd` and `coordctl` from the
 * folder `COORD_BIN`, or else from `PATH`. The cell stops when this process ends, even if that is
 * killed.
 */
export class TestCell {
  private constructor();
  /** Starts `coordd dev`, and resolves when it serves. */
  static start(): Promise<TestCell>;
  /** A client of it. */
  readonly cell: Cell;
  /** The gateway's address, for `new Cell({ address })` or `COORD_GATEWAY`. */
  readonly address: string;
  /** The file with the gateway's token if `coordd` runs in a container, and otherwise "". */
  readonly tokenFile: string;
  /**
   * Takes the lock by force, so its holders are warned with the reason `revoked`. It does not wait
   * for them, and the work under the lock may call it. It rejects if nobody holds the lock.
   */
  revoke(path: string): Promise<void>;
  /** Closes the client, stops the server, and removes its data. */
  close(): Promise<void>;
}
