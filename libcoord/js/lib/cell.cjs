"use strict";

const { termsOf } = require("./claim.cjs");
const { CoordError, isUnsent } = require("./errors.cjs");
const { Gateway, checkText, findEndpoint } = require("./gateway.cjs");
const { KeptLocks } = require("./kept.cjs");
const { Line } = require("./line.cjs");
const { CHILDREN, LEADER, NODE, read, watch, write } = require("./nodes.cjs");
const { Job } = require("./once.cjs");
const { checkOptions } = require("./options.cjs");
const renewer = require("./renewer.cjs");
const { Retrier, wait } = require("./retry.cjs");
const { Standing } = require("./standing.cjs");

/**
 * @import * as api from "../index.cjs"
 * @import { Claim, Terms } from "./claim.cjs"
 * @import { View } from "./nodes.cjs"
 */

// A caller waits so long for the end of its claim, which then goes on in the background.
const RELEASE_WAIT = 3000;
const GIVE_UP_WAIT = 500;

/**
 * @template {(grant: any) => unknown} W
 * @param {api.LockOptions | W} options
 * @param {W} [work]
 * @returns {[api.LockOptions, W]}
 */
function splitArguments(options, work) {
  if (typeof options === "function" && work === undefined) return [{}, options];
  if (typeof options === "function" || typeof work !== "function")
    throw new TypeError("the last argument must be the function that does the work");
  return [checkOptions("lock", options ?? {}), work];
}

/**
 * index.d.cts has the documentation.
 * @implements {api.Cell}
 */
class Cell {
  #gateway;
  #report;
  #kept;
  /** @type {Set<Promise<void>>} */
  #endings = new Set();
  /** @type {Map<unknown, Line>} */
  #lines = new Map();
  /** @type {Map<Standing, Promise<unknown> | undefined>} a campaign has its promise */
  #standing = new Map();
  #closings = 0;

  /** @param {api.CellOptions} [options] */
  constructor(options = {}) {
    if (typeof options !== "object") throw new TypeError("give the address as { address }");
    const { onRetry } = checkOptions("cell", options);
    this.#gateway = new Gateway(findEndpoint(options));
    // In a task of its own, so that an exception cannot interrupt a renewal or a release.
    this.#report = (/** @type {CoordError} */ error) =>
      onRetry && queueMicrotask(() => onRetry(error));
    this.#kept = new KeptLocks(this.#gateway, this.#report);
  }

  /**
   * @template T
   * @param {string} path
   * @param {api.LockOptions | api.Work<T>} optionsOrWork
   * @param {api.Work<T>} [lastArgument]
   */
  async withLock(path, optionsOrWork, lastArgument) {
    const [options, work] = splitArguments(optionsOrWork, lastArgument);
    const terms = termsOf(path, options);
    const outcome = await this.#hold(terms, this.#retrier(terms), work);
    if ("lost" in outcome) throw outcome.lost;
    return outcome.value;
  }

  /**
   * @param {string} path
   * @param {number | Date} when
   * @param {api.LeadOptions | api.OnceWork} optionsOrWork
   * @param {api.OnceWork} [lastArgument]
   */
  async once(path, when, optionsOrWork, lastArgument) {
    const [options, work] = splitArguments(optionsOrWork, lastArgument);
    const job = new Job(this.#gateway, termsOf(path, options), this.#report, when, options);
    try {
      await this.withLock(path, options, (grant) => job.run(grant, work));
    } catch (error) {
      if (!job.excuses(error)) throw error;
    }
    return job.hasWorked;
  }

  /**
   * @template T
   * @param {string} path
   * @param {string} value
   * @param {api.LeadOptions | api.Work<T>} optionsOrWork
   * @param {api.Work<T>} [lastArgument]
   */
  async lead(path, value, optionsOrWork, lastArgument) {
    checkText("value", value);
    const [options, work] = splitArguments(optionsOrWork, lastArgument);
    const terms = termsOf(path, options, value);
    const call = new Standing(terms.signal);
    const campaign = this.#campaign({ ...terms, signal: call.signal }, work);
    this.#standing.set(call, campaign);
    try {
      return await campaign;
    } catch (error) {
      throw call.isClosing(error) ? call.closed : error;
    } finally {
      call.end();
      this.#standing.delete(call);
    }
  }

  /**
   * @template T
   * @param {Terms} terms
   * @param {api.Work<T>} work
   */
  async #campaign(terms, work) {
    for (const retries = this.#retrier(terms); ; ) {
      const outcome = await this.#hold(terms, retries, work);
      if ("value" in outcome) return outcome.value;
      this.#report(outcome.lost);
    }
  }

  /**
   * @param {string} path
   * @param {number} duration
   * @param {api.KeepOptions} [options]
   */
  async keep(path, duration, options = {}) {
    return this.#kept.take(path, duration, checkOptions("keep", options));
  }

  /**
   * @param {string} sequencer
   * @param {number} duration
   * @param {api.Abortable} [options]
   */
  async renew(sequencer, duration, options = {}) {
    const { signal } = checkOptions("abortable", options);
    return this.#kept.update("POST", sequencer, `&keep_ms=${encodeURIComponent(duration)}`, signal);
  }

  /**
   * @param {string} sequencer
   * @param {api.Abortable} [options]
   */
  async unlock(sequencer, options = {}) {
    const { signal } = checkOptions("abortable", options);
    return this.#kept.update("DELETE", sequencer, "", signal);
  }

  /**
   * @param {string} path
   * @param {api.Abortable} [options]
   */
  async leader(path, options = {}) {
    return this.#read(LEADER, path, options);
  }

  /**
   * @param {string} path
   * @param {api.Abortable} [options]
   */
  async get(path, options = {}) {
    return this.#read(NODE, path, options);
  }

  /**
   * @param {string} path
   * @param {api.Abortable} [options]
   */
  async children(path, options = {}) {
    return this.#read(CHILDREN, path, options);
  }

  /**
   * @param {string} path
   * @param {string | Uint8Array} content
   * @param {api.PutOptions} [options]
   */
  async put(path, content, options = {}) {
    return this.#write(path, { method: "PUT", body: content }, checkOptions("put", options));
  }

  /**
   * @param {string} path
   * @param {api.DeleteOptions} [options]
   */
  async delete(path, options = {}) {
    await this.#write(path, { method: "DELETE" }, checkOptions("delete", options));
  }

  /**
   * @param {string} path
   * @param {api.Abortable} [options]
   */
  watch(path, options = {}) {
    return this.#watch(NODE, path, options);
  }

  /**
   * @param {string} path
   * @param {api.Abortable} [options]
   */
  watchChildren(path, options = {}) {
    return this.#watch(CHILDREN, path, options);
  }

  /**
   * @param {string} path
   * @param {api.Abortable} [options]
   */
  watchLeader(path, options = {}) {
    return this.#watch(LEADER, path, options);
  }

  /** @param {Terms} [terms] of a lock */
  #retrier(terms) {
    return new Retrier(this.#gateway, this.#report, Number.isFinite(terms?.timeout));
  }

  /**
   * @template T
   * @param {View<T>} view
   * @param {string} path
   * @param {api.Abortable} options
   */
  async #read(view, path, options) {
    const { signal } = checkOptions("abortable", options);
    const request = () => read(this.#gateway, view, path, signal);
    return (await this.#retrier().outlastRestart(request, signal)).value;
  }

  /**
   * @param {string} path
   * @param {Parameters<typeof write>[2]} request
   * @param {api.PutOptions} options
   */
  async #write(path, request, options) {
    const attempt = () => write(this.#gateway, path, request, options);
    return this.#retrier().outlastRestart(attempt, options.signal, isUnsent);
  }

  /**
   * @template T
   * @param {View<T>} view
   * @param {string} path
   * @param {api.Abortable} options
   * @returns {AsyncGenerator<T, void>}
   */
  async *#watch(view, path, options) {
    const call = new Standing(checkOptions("abortable", options).signal);
    const closings = this.#closings;
    this.#standing.set(call, undefined);
    try {
      for await (const value of watch(this.#gateway, view, path, call.signal, this.#report)) {
        this.#standing.delete(call); // the caller may drop the generator without ending it
        yield value;
        if (closings !== this.#closings) return;
        this.#standing.set(call, undefined);
      }
    } catch (error) {
      if (!call.isClosing(error)) throw error;
    } finally {
      call.end();
      this.#standing.delete(call);
    }
  }

  /**
   * @template T
   * @param {Terms} terms
   * @param {Retrier} retries
   * @param {api.Work<T>} work
   */
  async #hold(terms, retries, work) {
    const claim = await this.#acquire(terms, retries);
    try {
      return await claim.hold(work, terms.signal);
    } finally {
      await this.#end(claim, RELEASE_WAIT);
    }
  }

  /**
   * Waits for claims until one is granted.
   * @param {Terms} terms
   * @param {Retrier} retries
   */
  async #acquire(terms, retries) {
    const { signal } = terms;
    const deadline = performance.now() + terms.timeout;
    const left = () => deadline - performance.now();
    while (!signal?.aborted && left() > 0) {
      const claim = await this.#awaitClaim(terms, left(), retries);
      if (!claim) break;
      const { granted, failure } = claim;
      if (granted && !signal?.aborted) {
        retries.succeeded();
        return claim;
      }
      await this.#end(claim, GIVE_UP_WAIT);
      if (!failure) break;
      // A try would find the lock held by its own first request, unless the new gateway has ended that.
      if (terms.once && !isUnsent(failure) && !this.#gateway.resumes) throw failure;
      const pause = terms.once ? retries.pauseForRestart(failure) : retries.pauseAfter(failure);
      await wait({ timeout: Math.min(pause, left()), signal });
    }
    signal?.throwIfAborted();
    const trouble = retries.trouble ? ` (${retries.trouble.message})` : "";
    throw new CoordError("TIMEOUT", `"${terms.path}": the lock was not granted in time${trouble}`);
  }

  /**
   * Resolves with a claim that is granted or has failed, or with undefined if the caller gives up.
   * @param {Terms} terms
   * @param {number} timeout
   * @param {Retrier} retries
   */
  async #awaitClaim(terms, timeout, retries) {
    renewer.prepare();
    // A try must not get the refusal of an earlier one.
    const key = terms.once ? terms : `${terms.margin} ${terms.unawaited} ${terms.body}`;
    const line = this.#lines.get(key) ?? new Line(this.#gateway, terms, this.#report);
    this.#lines.set(key, line);
    /** @type {import("./line.cjs").Caller} */
    const caller = { wake() {} };
    const promise = new Promise((resolve) => (caller.wake = () => resolve(undefined)));
    line.join(caller);
    await wait({ promise, timeout, signal: terms.signal });
    const surplus = line.leave(caller);
    if (line.isEmpty && this.#lines.get(key) === line) this.#lines.delete(key);
    retries.reached ||= line.reached;
    if (surplus) await this.#end(surplus, GIVE_UP_WAIT);
    return caller.outcome;
  }

  /**
   * @param {Claim} claim
   * @param {number} timeout
   */
  #end(claim, timeout) {
    const ending = claim.end().finally(() => this.#endings.delete(ending));
    this.#endings.add(ending);
    return wait({ promise: ending, timeout });
  }

  async close() {
    this.#closings++;
    for (const call of this.#standing.keys()) call.close();
    // The wait has a limit, because a leader's own work may be the caller.
    await wait({ promise: Promise.allSettled(this.#standing.values()), timeout: RELEASE_WAIT });
    await Promise.all(this.#endings);
    this.#gateway.close();
  }
}

module.exports = { Cell };
