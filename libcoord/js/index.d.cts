/** Locks, elections and watches in a Coord cell. All times are milliseconds. */

export interface CellOptions {
  /**
   * The gateway: a URL, `HOST:PORT` or `unix:/PATH`. The default is the environment variable
   * `COORD_GATEWAY`, or else `http://127.0.0.1:7470`.
   */
  address?: string;
  /** The file with the gateway's bearer token. The default is `COORD_GATEWAY_TOKEN_FILE`. */
  tokenFile?: string;
  /** Is called with each failure that the client handles by itself, for example to log it. */
  onRetry?: (error: CoordError) => void;
}

export interface Abortable {
  /** Ends the call, which then rejects with the signal's reason. */
  signal?: AbortSignal;
}

export interface LeadOptions extends Abortable {
  /** Rejects with `LOCK_HELD` instead of waiting for a holder. */
  try?: boolean;
  /** Rejects with `TIMEOUT` after waiting so long. It does not limit the work. 0 is `try`. */
  timeout?: number;
  /** Removes the lock's node with its last holder. Use it for paths that are locked only once. */
  transient?: boolean;
  /** How long the lock stays held after its holder has died: 2,000 to 60,000; default 12,000. */
  ttl?: number;
  /**
   * How long before the end of the safe time the work is told to stop. The default is a sixth of
   * `ttl`, and the limit is a quarter.
   */
  margin?: number;
  /** Keeps the lock unavailable so much longer if its holder dies. */
  delay?: number;
}

export interface LockOptions extends LeadOptions {
  /** Takes the lock together with other shared holders. */
  shared?: boolean;
  /** Makes the lock a semaphore with so many permits. All callers must give the same number. */
  limit?: number;
  /**
   * With false, the call ends when the gateway has the release, and not when the cell has applied
   * it. The sequencer then stays valid for a moment.
   */
  awaitRelease?: boolean;
}

/** The proof that a lock is held. Pass it to whatever needs the lock. */
export interface Grant {
  /** The fencing token. It rises with each grant of the lock. */
  readonly token: number;
  /** Names this grant to the cell. */
  readonly sequencer: string;
  /**
   * Aborts when the work must stop, which is always before the lock can pass on. The reason is a
   * {@link LostError} at a loss, the reason of the caller's signal, or a {@link CoordError} with the
   * code `RELEASED` once the work has ended. Reading this property reads the clocks, so synchronous
   * code can call `grant.signal.throwIfAborted()`.
   */
  readonly signal: AbortSignal;
  /**
   * For how long nobody else can get the lock. It is right after a pause or a suspend. After a
   * loss it only counts down, and once the work has ended it is 0.
   */
  safeFor(): number;
}

/** Promises that it returns in arrays, Sets, Maps and plain objects, nested up to 8 deep, count as part of the work. */
export type Work<T> = (grant: Grant) => T | PromiseLike<T>;

/** The grant of a scheduled job. */
export interface TickGrant extends Grant {
  /** The scheduled time that the work runs for. */
  readonly tick: Date;
}

export type OnceWork = (grant: TickGrant) => unknown;

export interface KeepOptions extends Pick<LeadOptions, "signal" | "try" | "timeout"> {
  /** Says why the lock is kept, for those who list it. */
  note?: string;
}

/** A lock that the cell holds for a set time. Nothing stops your work when it ends. */
export interface Kept {
  /** The fencing token. */
  readonly token: number;
  /** Names the lock in {@link Cell.renew} and {@link Cell.unlock}, also in another process. */
  readonly sequencer: string;
}

export interface Node {
  readonly content: Uint8Array;
  /** The content as UTF-8. */
  readonly text: string;
  /** Rises with each write. */
  readonly generation: number;
}

export interface Child extends Node {
  readonly name: string;
  /** Somebody holds its lock, or it is ephemeral. A service instance is alive while it is held. */
  readonly held: boolean;
}

/** It tells where to send requests. Only a {@link Grant} tells a process that it may work. */
export interface Leader {
  readonly value: string;
  readonly token: number;
  readonly sequencer: string;
}

export interface DeleteOptions extends Abortable {
  /** Rejects with `BAD_GENERATION` if the node was written since, or `NO_NODE` if it is gone. */
  ifGeneration?: number;
  /** Rejects with `STALE_SEQUENCER` unless the grant is held when the cell applies the write. */
  ifHeld?: Pick<Grant, "sequencer">;
}

export interface PutOptions extends DeleteOptions {
  /** Rejects with `NODE_EXISTS` if the node exists. */
  ifAbsent?: boolean;
}

/**
 * A client of one gateway. One is enough for a program. An unknown option fails with `INVALID`.
 *
 * A call rejects at once if the client has never reached its gateway. After that, a call with a
 * `timeout` waits through a restart of the gateway. If the gateway runs with `--state-dir`, holders
 * keep their locks, and other calls wait up to 10 s. A wait for a lock or a watch that has been
 * answered once outlasts every outage. A write that may have reached the gateway is not repeated.
 */
export class Cell {
  /** Does not connect. Throws a {@link CoordError} for an invalid address or token file. */
  constructor(options?: CellOptions);

  /**
   * Waits for a lock, calls `work`, and releases the lock when its promise has settled. The result
   * is that of `work`. If the lock was lost meanwhile, it rejects with a {@link LostError}, even
   * if the work succeeded. The lock is not reentrant.
   */
  withLock<T>(path: string, work: Work<T>): Promise<T>;
  withLock<T>(path: string, options: LockOptions, work: Work<T>): Promise<T>;

  /**
   * Runs a scheduled job. It calls `work` under the lock, unless a replica has finished this tick or
   * a later one, and resolves with whether it did. `when` is the period, whose multiples in Unix time
   * are the ticks, or the tick itself. With `try`, the tick is skipped if the lock is held.
   *
   * The node records the tick if `work` succeeds before its signal aborts. Otherwise the call rejects,
   * and a replica that waits, or calls later, runs the work again. That also happens if this process
   * dies between the end of the work and the record.
   */
  once(path: string, when: number | Date, work: OnceWork): Promise<boolean>;
  once(path: string, when: number | Date, options: LeadOptions, work: OnceWork): Promise<boolean>;

  /**
   * Campaigns in an election, and calls `work` whenever it has won. Others can read `value` with
   * {@link Cell.leader}. After a loss it waits for the work to end, and campaigns again. If the
   * work ends without a loss, it resigns and has the same result.
   */
  lead<T>(path: string, value: string, work: Work<T>): Promise<T>;
  lead<T>(path: string, value: string, options: LeadOptions, work: Work<T>): Promise<T>;

  /**
   * Waits for a lock, and has the cell hold it for `duration`, even if this process ends. After
   * `MAYBE_APPLIED` or an abort, the lock may be kept until that time has passed.
   */
  keep(path: string, duration: number, options?: KeepOptions): Promise<Kept>;
  /**
   * Moves the end of a kept lock to `duration` from now, which may be sooner than before. Rejects
   * with `STALE_SEQUENCER` if the lock has ended.
   */
  renew(sequencer: string, duration: number, options?: Abortable): Promise<void>;
  /** Releases a kept lock. Rejects with `STALE_SEQUENCER` if it has ended. */
  unlock(sequencer: string, options?: Abortable): Promise<void>;

  /** The leader of an election, or null. */
  leader(path: string, options?: Abortable): Promise<Leader | null>;
  /** A node, or null if it is missing. */
  get(path: string, options?: Abortable): Promise<Node | null>;
  /** The children of a node at one moment, sorted by name. A missing node has none. */
  children(path: string, options?: Abortable): Promise<Child[]>;

  /**
   * Writes a node, and returns its new generation. It creates a missing node and its parents.
   * After `MAYBE_APPLIED` or an abort, the write may have been applied; a condition makes it safe
   * to repeat.
   */
  put(path: string, content: string | Uint8Array, options?: PutOptions): Promise<number>;
  /** Deletes a node that has no children. */
  delete(path: string, options?: DeleteOptions): Promise<void>;

  /** Yields the node now and after each change. It may skip versions, but never the latest. */
  watch(path: string, options?: Abortable): AsyncGenerator<Node | null, void>;
  /** Like {@link Cell.watch}, for the children with their contents and whether they are held. */
  watchChildren(path: string, options?: Abortable): AsyncGenerator<Child[], void>;
  /** Like {@link Cell.watch}, for the leader of an election. */
  watchLeader(path: string, options?: Abortable): AsyncGenerator<Leader | null, void>;

  /**
   * Ends the campaigns and watches that are running. A watch's loop ends, a leader's signal aborts,
   * and `lead` rejects with `CLOSED` unless its work still returns a result. It then waits up to 3 s
   * for the leaders to resign, waits for the clean-up of abandoned locks, and closes all connections.
   * Call it after all other calls have ended. A program can also exit without it.
   */
  close(): Promise<void>;
}

/** The codes that programs usually handle. The cell has further ones. */
export type ErrorCode =
  | "LOCK_HELD"
  | "TIMEOUT"
  | "LOST"
  | "RELEASED"
  | "CLOSED"
  | "NO_NODE"
  | "NODE_EXISTS"
  | "BAD_GENERATION"
  | "STALE_SEQUENCER"
  | "NOT_EMPTY"
  | "INVALID"
  | "UNSUPPORTED"
  | "PERMISSION"
  | "UNREACHABLE"
  | "UNAVAILABLE"
  | "MAYBE_APPLIED"
  | (string & Record<never, never>);

/** A failed call. */
export class CoordError extends Error {
  constructor(code: ErrorCode, message: string, options?: { cause?: unknown });
  readonly code: ErrorCode;
}

/** Why a lock was lost. Later gateways may add reasons. */
export type LossReason =
  | "revoked"
  | "gateway_silent"
  | "cell_silent"
  | "expired"
  | "session_ended"
  | "stopping"
  | "unknown"
  | (string & Record<never, never>);

/** The work was told to stop, because its lock was about to pass on. `cause` is what it threw. */
export class LostError extends CoordError {
  constructor(reason: LossReason, message: string, options?: { cause?: unknown });
  readonly reason: LossReason;
}
