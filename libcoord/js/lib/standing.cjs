"use strict";

const { CoordError } = require("./errors.cjs");

/** A campaign or a watch. It has no end of its own, so closing its client ends it. */
class Standing {
  #controller = new AbortController();
  #callers;
  #forward = () => this.#controller.abort(this.#callers?.reason);
  /** Aborts with the caller's signal, or at `close`. */
  signal = this.#controller.signal;
  /** @type {CoordError | undefined} */
  closed;

  /** @param {AbortSignal} [signal] the caller's */
  constructor(signal) {
    this.#callers = signal;
    signal?.addEventListener("abort", this.#forward);
    if (signal?.aborted) this.#forward();
  }

  close() {
    if (this.signal.aborted) return;
    this.closed = new CoordError("CLOSED", "the client was closed");
    this.#controller.abort(this.closed);
  }

  /**
   * Whether the error only says that `close` has aborted the signal.
   * @param {any} error
   */
  isClosing(error) {
    return this.closed !== undefined && (error === this.closed || error?.cause === this.closed);
  }

  /** The call has ended. */
  end() {
    this.#callers?.removeEventListener("abort", this.#forward);
  }
}

module.exports = { Standing };
