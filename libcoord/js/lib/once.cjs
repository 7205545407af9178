"use strict";

const { isDate, isGeneratorObject } = require("node:util").types;

const { CoordError, LostError, asFailure, isTemporary } = require("./errors.cjs");
const { parse } = require("./gateway.cjs");
const { Backoff, wait } = require("./retry.cjs");
const { finish } = require("./work.cjs");

/**
 * @import { Grant, LockOptions, OnceWork } from "../index.cjs"
 * @import { Terms } from "./claim.cjs"
 * @import { Gateway } from "./gateway.cjs"
 */

// A step is repeated for at most the ttl and this time. No session outlives a longer outage.
const STEP_PATIENCE = 60_000;
const STEP_PAUSE = 250;

/**
 * Whether a lock was lost only to a silence, which its session may outlive.
 * @param {unknown} loss
 */
function isSilence(loss) {
  return loss instanceof LostError && ["cell_silent", "gateway_silent"].includes(loss.reason);
}

/** One call of `once`. The gateway decides which tick is due. */
class Job {
  #gateway;
  #terms;
  #report;
  #when;
  #called = Date.now(); // before the wait for the lock
  #hasLock = false;
  #isSettled = false; // the tick is skipped or recorded, so a later loss does not matter
  hasWorked = false;

  /**
   * @param {Gateway} gateway
   * @param {Terms} terms
   * @param {(error: CoordError) => void} report
   * @param {number | Date} when
   * @param {LockOptions} options
   */
  constructor(gateway, terms, report, when, { shared, limit }) {
    const ms = isDate(when) ? when.getTime() : when;
    if (!Number.isSafeInteger(ms) || ms <= 0)
      throw new CoordError("INVALID", "when: must be a positive period in milliseconds, or a Date");
    if (shared || limit !== undefined)
      throw new CoordError("INVALID", "shared, limit: a scheduled job needs an exclusive lock");
    this.#gateway = gateway;
    this.#terms = terms;
    this.#report = report;
    this.#when = `${isDate(when) ? "tick_ms" : "period_ms"}=${ms}`;
  }

  /**
   * Runs under the lock.
   * @param {Grant} grant
   * @param {OnceWork} work
   */
  async run(grant, work) {
    this.#hasLock = true;
    const response = await this.#step(grant, "check", this.#when, 200);
    const tick = parse(response)?.tick_ms;
    if (!Number.isSafeInteger(tick)) throw this.#gateway.refusal(this.#terms.path, response);
    if (tick !== 0) {
      grant.signal.throwIfAborted();
      this.hasWorked = true;
      const result = await finish(work(Object.assign(grant, { tick: new Date(tick) })));
      if (isGeneratorObject(result)) throw new TypeError("work: must not be a generator");
      grant.signal.throwIfAborted(); // the work may have stopped half way
      await this.#step(grant, "record", `tick_ms=${tick}`, 204);
    }
    this.#isSettled = true;
  }

  /**
   * Whether the call succeeds although its lock has failed with this error.
   * @param {unknown} error
   */
  excuses(error) {
    const isHeld = error instanceof CoordError && error.code === "LOCK_HELD";
    return this.#isSettled || (isHeld && !this.#hasLock);
  }

  /**
   * Repeats its request through an outage. Both steps allow that.
   * @param {Grant} grant
   * @param {string} route
   * @param {string} when
   * @param {number} success
   */
  async #step(grant, route, when, success) {
    const { path, ttl, signal } = this.#terms;
    const sequencer = encodeURIComponent(grant.sequencer);
    const target = `/v1/once/${route}?sequencer=${sequencer}&called_ms=${this.#called}&${when}`;
    const pauses = new Backoff();
    for (const end = performance.now() + ttl + STEP_PATIENCE; ; ) {
      try {
        const response = await this.#gateway.send({ method: "POST", target, timeout: ttl });
        if (response.status === success) return response;
        throw this.#gateway.refusal(path, response);
      } catch (error) {
        const failure = asFailure(error);
        if (!isTemporary(failure) || performance.now() > end) throw failure;
        this.#report(failure);
      }
      await wait({ timeout: pauses.next(STEP_PAUSE) });
      // The cell refuses a late record if the lock has passed on.
      const goesOn = route === "record" && isSilence(grant.signal.reason) && !signal?.aborted;
      if (!goesOn) grant.signal.throwIfAborted();
    }
  }
}

module.exports = { Job };
