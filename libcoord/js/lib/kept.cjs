"use strict";

const { CoordError, asFailure, isUnsent } = require("./errors.cjs");
const { checkPath, checkText, parse } = require("./gateway.cjs");
const { CALL_TIMEOUT, change } = require("./nodes.cjs");
const { Retrier } = require("./retry.cjs");

/**
 * @import { KeepOptions, Kept } from "../index.cjs"
 * @import { Gateway, Request } from "./gateway.cjs"
 */

const MAX_WAIT = 50_000; // the gateway's limit for one request; a longer wait joins the queue again

/** The requests on kept locks. index.d.cts has the documentation. */
class KeptLocks {
  #gateway;
  #report;

  /**
   * @param {Gateway} gateway
   * @param {(error: CoordError) => void} report
   */
  constructor(gateway, report) {
    this.#gateway = gateway;
    this.#report = report;
  }

  /**
   * @param {string} path
   * @param {number} duration
   * @param {KeepOptions} options
   * @returns {Promise<Kept>}
   */
  async take(path, duration, { note, signal, timeout = Infinity, try: tries }) {
    checkPath(path);
    if (typeof timeout !== "number" || Number.isNaN(timeout))
      throw new CoordError("INVALID", "timeout: must be a number");
    const isTry = tries || timeout <= 0;
    const end = performance.now() + timeout;
    do {
      const left = Math.max(Math.ceil(end - performance.now()), 1);
      const wait_ms = isTry ? 0 : Math.min(left, MAX_WAIT);
      try {
        const response = await this.#send(path, {
          method: "POST",
          target: "/v1/kept",
          headers: { "content-type": "application/json" },
          body: JSON.stringify({ path, keep_ms: duration, note, wait_ms }),
          timeout: wait_ms + CALL_TIMEOUT,
          signal,
        });
        const { token, sequencer } = parse(response);
        return { token, sequencer };
      } catch (error) {
        if (isTry || asFailure(error).code !== "LOCK_HELD") throw error;
      }
    } while (performance.now() < end);
    throw new CoordError("TIMEOUT", `"${path}": the lock was not granted in time`);
  }

  /**
   * Renews the lock with POST, or releases it with DELETE.
   * @param {"POST" | "DELETE"} method
   * @param {string} sequencer
   * @param {string} query further parameters
   * @param {AbortSignal} [signal]
   */
  async update(method, sequencer, query, signal) {
    checkText("sequencer", sequencer);
    const target = `/v1/kept?sequencer=${encodeURIComponent(sequencer)}${query}`;
    await this.#send(sequencer, { method, target, timeout: CALL_TIMEOUT, signal });
  }

  /**
   * @param {string} subject
   * @param {Request} request
   */
  #send(subject, request) {
    const attempt = () =>
      change(this.#gateway, subject, request, (response) =>
        request.method === "DELETE"
          ? response.status === 204
          : response.status === 200 && parse(response)?.sequencer,
      );
    const retries = new Retrier(this.#gateway, this.#report);
    return retries.outlastRestart(attempt, request.signal, isUnsent);
  }
}

module.exports = { KeptLocks };
