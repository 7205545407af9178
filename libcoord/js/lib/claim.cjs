"use strict";

const { CoordError, LostError, asFailure, isTemporary, isUnsent } = require("./errors.cjs");
const { checkPath } = require("./gateway.cjs");
const { Lease, remaining } = require("./lease.cjs");
const { ask, renew, targetOf } = require("./renewal.cjs");
const renewer = require("./renewer.cjs");
const { Backoff, pauseLimit, wait } = require("./retry.cjs");
const { Stop } = require("./stop.cjs");
const { finish } = require("./work.cjs");

/**
 * @import { LockOptions, Work } from "../index.cjs"
 * @import { Gateway } from "./gateway.cjs"
 * @import { Answer } from "./renewal.cjs"
 * @typedef {ReturnType<typeof termsOf>} Terms
 */

const DELETE_TIMEOUT = 3000;

/**
 * Checks what a caller asks of a lock.
 * @param {string} path
 * @param {LockOptions} options
 * @param {string} [value] of a candidate
 */
function termsOf(path, options, value) {
  const {
    ttl = 12_000,
    margin = ttl / 6,
    timeout = Infinity,
    shared,
    transient,
    limit,
    delay,
    signal,
  } = options;
  checkPath(path);
  if (!(ttl >= 2000 && ttl <= 60_000))
    throw new CoordError("INVALID", "ttl: must be from 2000 to 60000 milliseconds");
  if (!(margin > 0 && margin <= ttl / 4))
    throw new CoordError(
      "INVALID",
      `margin: must be positive, and at most a quarter of the ttl of ${ttl}`,
    );
  if (typeof timeout !== "number" || Number.isNaN(timeout))
    throw new CoordError("INVALID", "timeout: must be a number");
  const once = Boolean(options.try) || timeout <= 0;
  const body = JSON.stringify({
    path,
    value,
    shared,
    transient,
    limit,
    try: once,
    ttl_ms: ttl,
    delay_ms: delay,
  });
  const unawaited = options.awaitRelease === false;
  const longest = timeout > 0 ? timeout : Infinity;
  return { path, ttl, margin, once, unawaited, timeout: longest, signal, body };
}

/** One attempt to hold a lock. Its requests do not depend on the caller's signal. */
class Claim {
  #gateway;
  #terms;
  #report;
  #created;
  #ended = false;
  /** @type {AbortController | undefined} only of a claim that has to wait */
  #ending;
  /** @type {Answer | undefined} */
  granted;
  /** @type {CoordError | undefined} */
  failure;

  /**
   * @param {Gateway} gateway
   * @param {Terms} terms
   * @param {(error: CoordError) => void} report
   */
  constructor(gateway, terms, report) {
    this.#gateway = gateway;
    this.#terms = terms;
    this.#report = report;
    // This request is never aborted: only its answer has the id that ends the claim.
    this.#created = ask(gateway, terms.path, {
      method: "POST",
      target: "/v1/locks",
      headers: { "content-type": "application/json", prefer: "respond-async" },
      body: terms.body,
      timeout: terms.ttl + 2000,
    });
    /** Resolves when `granted` or `failure` is set, or the claim has ended. */
    this.settled = this.#await().catch((error) => {
      this.failure = error;
    });
  }

  /** Renews the claim until it is held for longer than the margin. */
  async #await() {
    const { path, ttl, margin, once } = this.#terms;
    /** @type {Answer | undefined} */
    let answer = await this.#created;
    while (
      answer &&
      !this.#ended &&
      (answer.state !== "held" || remaining(answer.until) <= margin)
    ) {
      if (answer.state === "lost")
        throw new CoordError(
          answer.error ?? "UNAVAILABLE",
          `"${path}": the claim has ended: ${answer.text}`,
        );
      this.#ending ??= new AbortController();
      answer = await renew(
        this.#gateway,
        { id: answer.id, path, ttl },
        answer.state,
        this.#ending.signal,
        (error) => {
          if (once || !isTemporary(error)) throw error;
          this.#report(error);
        },
      );
    }
    this.granted = answer;
  }

  /**
   * Runs the work under the grant. The claim stays held until `end`.
   * @template T
   * @param {Work<T>} work
   * @param {AbortSignal} [signal] the caller's
   * @returns {Promise<{ value: T } | { lost: LostError }>}
   */
  async hold(work, signal) {
    const granted = /** @type {Answer} */ (this.granted);
    const { path, ttl } = this.#terms;
    const stop = new Stop();
    const lease = new Lease(this.#terms, granted, (loss) => stop.abort(loss));
    const safeFor = () => {
      renewer.catchUp();
      return lease.check();
    };
    const tick = () => {
      safeFor();
      if (!lease.lost) timer = setTimeout(tick, lease.interval);
    };
    const forward = () => stop.abort(signal?.reason);
    renewer.start(this.#gateway.knowledge, { id: granted.id, path, ttl }, lease, this.#report);
    let timer = setTimeout(tick, lease.interval);
    signal?.addEventListener("abort", forward);
    if (signal?.aborted) forward();

    /** @type {{ value: T } | { cause: unknown }} */
    let outcome;
    try {
      const { token, sequencer } = granted;
      const grant = {
        token,
        sequencer,
        safeFor,
        get signal() {
          safeFor();
          return stop.signal;
        },
      };
      outcome = { value: await finish(work(grant)) };
    } catch (cause) {
      outcome = { cause };
    }
    renewer.catchUp();
    lease.end();
    renewer.stop(granted.id);
    clearTimeout(timer);
    signal?.removeEventListener("abort", forward);
    // Before the release, because the work may have left tasks behind.
    stop.release(path);

    if (lease.lost) {
      const thrown = "cause" in outcome && outcome.cause !== lease.lost ? outcome : undefined;
      return { lost: new LostError(lease.lost.reason, lease.lost.message, thrown) };
    }
    if ("cause" in outcome) throw outcome.cause;
    return outcome;
  }

  /** Releases the lock or leaves its queue. It gives up when the claim has expired anyway, or is gone with its gateway. */
  async end() {
    this.#ended = true;
    this.#ending?.abort();
    const first = await this.#created.catch(() => undefined);
    if (!first) return;
    const pauses = new Backoff();
    for (const expiry = performance.now() + this.#terms.ttl; performance.now() < expiry; ) {
      try {
        const response = await this.#gateway.send({
          method: "DELETE",
          target: targetOf(first.id),
          headers: this.#terms.unawaited ? { prefer: "respond-async" } : {},
          timeout: DELETE_TIMEOUT,
          isUrgent: true,
        });
        if (response.status === 204 || response.status === 410) return;
        throw this.#gateway.refusal(this.#terms.path, response);
      } catch (error) {
        const failure = asFailure(error);
        this.#report(failure);
        if ((isUnsent(failure) && !this.#gateway.resumes) || !isTemporary(failure)) return;
      }
      await wait({ timeout: pauses.next(pauseLimit(this.#gateway)) });
    }
  }
}

module.exports = { Claim, termsOf };
