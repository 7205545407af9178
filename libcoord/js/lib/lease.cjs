"use strict";

const { LostError } = require("./errors.cjs");

/** @import { Answer } from "./renewal.cjs" */

// Timers stand still during a suspend, so the clocks are read at least so often.
const CLOCK_INTERVAL = 100;

/**
 * A reading of two clocks, which all threads share. The monotonic one stops during a suspend, and
 * the wall clock can be set back. The one that has run further counts.
 * @typedef {{ monotonic: number, wall: number }} Instant
 */

/** @returns {Instant} */
function now() {
  return { monotonic: Number(process.hrtime.bigint()) / 1e6, wall: Date.now() };
}

/**
 * @param {Instant} end
 * @param {Instant} [at]
 */
function remaining(end, at = now()) {
  return Math.min(end.monotonic - at.monotonic, end.wall - at.wall);
}

/** Knows for how long a grant is safe, and warns once before that ends. */
class Lease {
  #terms;
  #warning;
  #until;
  #heard;
  #ended = false;
  /** @type {LostError | undefined} */
  lost;

  /**
   * @param {{ path: string, ttl: number, margin: number }} terms
   * @param {Answer} granted
   * @param {(loss: LostError) => void} warning
   */
  constructor(terms, granted, warning) {
    this.#terms = terms;
    this.#warning = warning;
    this.#until = granted.until;
    this.#heard = granted.received;
  }

  /** Warns if that is due, and returns the remaining time. */
  check(at = now()) {
    const left = this.#ended ? 0 : Math.max(remaining(this.#until, at), 0);
    if (left > this.#terms.margin) return left;
    // The gateway answers within a sixth of the ttl.
    if (-remaining(this.#heard, at) > this.#terms.ttl / 5)
      this.warn(
        "gateway_silent",
        "the gateway has not answered in time, or this process was paused",
      );
    else this.warn("cell_silent", "the gateway does not hear from the cell");
    return left;
  }

  /** The time until the next check. */
  get interval() {
    return Math.max(1, Math.min(remaining(this.#until) - this.#terms.margin, CLOCK_INTERVAL));
  }

  /**
   * Keeps the first reason.
   * @param {string} reason
   * @param {string} text
   */
  warn(reason, text) {
    if (this.lost || this.#ended) return;
    this.lost = new LostError(
      reason,
      `"${this.#terms.path}": the lock is lost (${reason}): ${text}`,
    );
    this.#warning(this.lost);
  }

  /**
   * Takes the answer to a renewal. A warning that was due at its arrival comes first.
   * @param {Answer} answer
   */
  update(answer) {
    if (answer.state === "lost") this.warn(answer.reason, answer.text);
    this.check(answer.received);
    this.#heard = answer.received;
    if (!this.lost && remaining(answer.until) > remaining(this.#until)) this.#until = answer.until;
  }

  end() {
    this.check();
    this.#ended = true;
  }
}

module.exports = { Lease, now, remaining };
