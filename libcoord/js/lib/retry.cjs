"use strict";

const { isTemporary } = require("./errors.cjs");

/** @import { CoordError } from "./errors.cjs" */

const FIRST_PAUSE = 50;
const MAX_PAUSE = 2000;

/**
 * Waits for the promise, but not beyond the timeout or the signal. It does not tell which came first.
 * @param {{ promise?: Promise<unknown>, timeout?: number, signal?: AbortSignal }} ends
 * @returns {Promise<void>}
 */
function wait({ promise, timeout = Infinity, signal }) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    // A longer timer would fire at once.
    const timer = timeout < 2 ** 31 ? setTimeout(end, Math.max(timeout, 0)) : undefined;
    signal?.addEventListener("abort", end);
    promise?.then(end, end);
    if (signal?.aborted) end();
  });
}

/** Doubles its pauses up to a limit. */
class Backoff {
  #last = 0;

  next(limit = MAX_PAUSE) {
    this.#last = Math.min(2 * this.#last + FIRST_PAUSE, limit);
    return (this.#last * (1 + Math.random())) / 2;
  }
}

/** Decides whether a waiting call goes on after a failure. */
class Retrier {
  #pauses = new Backoff();
  reached = false; // the gateway has answered this call, so its address is right
  #report;
  /** @type {CoordError | undefined} */
  trouble;

  /** @param {(error: CoordError) => void} report */
  constructor(report) {
    this.#report = report;
  }

  succeeded() {
    this.#pauses = new Backoff();
    this.reached = true;
    this.trouble = undefined;
  }

  /**
   * Returns the pause before the next attempt, or throws the error.
   * @param {CoordError} error
   */
  pauseAfter(error) {
    this.reached ||= error.code !== "UNREACHABLE";
    if (!this.reached || !isTemporary(error)) throw error;
    this.trouble = error;
    this.#report(error);
    return this.#pauses.next();
  }
}

module.exports = { Backoff, MAX_PAUSE, Retrier, wait };
