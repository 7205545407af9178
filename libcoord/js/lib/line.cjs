"use strict";

const { Claim } = require("./claim.cjs");

/**
 * @import { Terms } from "./claim.cjs"
 * @import { CoordError } from "./errors.cjs"
 * @import { Gateway } from "./gateway.cjs"
 * @typedef {{ outcome?: Claim, wake: () => void }} Caller
 */

// Further callers for the same lock wait in this process, where giving up costs nothing.
const MAX_CLAIMS = 32;

/**
 * Joins the callers that wait for the same lock on the same terms.
 *
 * Its claims belong to no caller: each outcome goes to the oldest one that still waits. In a queue
 * that is longer than its callers' timeouts, the first caller has nearly always just given up, so a
 * claim of its own would waste the grant. A line never has more claims than callers.
 */
class Line {
  #newClaim;
  /** @type {Set<Claim>} */
  #claims = new Set();
  /** @type {Set<Caller>} */
  #callers = new Set();
  /** Whether the gateway has answered one of the claims. */
  reached = false;

  /**
   * @param {Gateway} gateway
   * @param {Terms} terms
   * @param {(error: CoordError) => void} report
   */
  constructor(gateway, terms, report) {
    this.#newClaim = () => new Claim(gateway, terms, report);
  }

  get isEmpty() {
    return this.#callers.size === 0;
  }

  /** @param {Caller} caller */
  join(caller) {
    this.#callers.add(caller);
    this.#fill();
  }

  /**
   * Returns the claim that nobody needs any more, if there is one. The caller must end it.
   * @param {Caller} caller
   */
  leave(caller) {
    this.#callers.delete(caller);
    const surplus = this.#claims.size > this.#callers.size ? [...this.#claims].pop() : undefined;
    if (surplus) this.#claims.delete(surplus);
    return surplus;
  }

  #fill() {
    while (this.#claims.size < Math.min(this.#callers.size, MAX_CLAIMS)) {
      const claim = this.#newClaim();
      this.#claims.add(claim);
      void claim.settled.then(() => this.#settle(claim));
    }
  }

  /** @param {Claim} claim */
  #settle(claim) {
    if (!this.#claims.delete(claim)) return;
    const [oldest] = this.#callers;
    this.#callers.delete(oldest);
    this.reached ||= claim.failure?.code !== "UNREACHABLE";
    oldest.outcome = claim;
    oldest.wake();
    this.#fill();
  }
}

module.exports = { Line };
