"use strict";

const { asFailure, isTemporary } = require("./errors.cjs");

/**
 * @import { CoordError } from "./errors.cjs"
 * @import { Gateway } from "./gateway.cjs"
 */

const FIRST_PAUSE = 50;
const MAX_PAUSE = 2000;
const RESTART_WAIT = 10_000; // of a call without a time limit
const RESTART_PAUSE = 250;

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

/**
 * The longest pause between requests about a claim. It is short if the gateway comes back with it.
 * @param {Gateway} gateway
 */
function pauseLimit(gateway, usual = MAX_PAUSE) {
  return gateway.resumes ? Math.min(usual, RESTART_PAUSE) : usual;
}

/** Decides whether a call goes on after a failure. */
class Retrier {
  #pauses = new Backoff();
  #began = performance.now();
  reached = false; // the gateway has answered this call, so its address is right
  #gateway;
  #report;
  #isLimited;
  /** @type {CoordError | undefined} */
  trouble;

  /**
   * @param {Gateway} gateway
   * @param {(error: CoordError) => void} report
   * @param {boolean} [isLimited] the call has a time limit
   */
  constructor(gateway, report, isLimited = false) {
    this.#gateway = gateway;
    this.#report = report;
    this.#isLimited = isLimited;
  }

  succeeded() {
    this.#pauses = new Backoff();
    this.reached = true;
    this.trouble = undefined;
  }

  /**
   * Returns the pause before the next attempt of a waiting call, or throws the error.
   * @param {CoordError} error
   */
  pauseAfter(error) {
    this.reached ||= error.code !== "UNREACHABLE";
    if (!this.reached) return this.pauseForRestart(error);
    if (!isTemporary(error)) throw error;
    return this.#pause(error, error.code === "UNREACHABLE" ? pauseLimit(this.#gateway) : MAX_PAUSE);
  }

  /**
   * The same for a call that waits only for a restart of the gateway.
   * @param {CoordError} error
   */
  pauseForRestart(error) {
    const { reached, resumes } = this.#gateway;
    const waits =
      (this.#isLimited && reached) || (resumes && performance.now() - this.#began < RESTART_WAIT);
    if (error.code !== "UNREACHABLE" || !waits) throw error;
    return this.#pause(error, RESTART_PAUSE);
  }

  /**
   * Makes a single request, and repeats it through a restart.
   * @template T
   * @param {() => Promise<T>} request
   * @param {AbortSignal} [signal]
   * @param {(error: CoordError) => boolean} [mayRepeat]
   */
  async outlastRestart(request, signal, mayRepeat = () => true) {
    for (;;) {
      try {
        return await request();
      } catch (error) {
        const failure = asFailure(error);
        if (!mayRepeat(failure)) throw failure;
        await wait({ timeout: this.pauseForRestart(failure), signal });
      }
    }
  }

  /**
   * @param {CoordError} error
   * @param {number} limit
   */
  #pause(error, limit) {
    this.trouble = error;
    this.#report(error);
    return this.#pauses.next(limit);
  }
}

module.exports = { Backoff, Retrier, pauseLimit, wait };
