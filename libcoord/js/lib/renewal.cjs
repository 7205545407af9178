"use strict";

const { asFailure } = require("./errors.cjs");
const { parse } = require("./gateway.cjs");
const { now } = require("./lease.cjs");
const { Backoff, pauseLimit, wait } = require("./retry.cjs");

/**
 * @import { CoordError } from "./errors.cjs"
 * @import { Gateway, Request } from "./gateway.cjs"
 * @import { Instant } from "./lease.cjs"
 */

/**
 * @typedef {object} Answer The gateway's report on a claim.
 * @property {string} id
 * @property {string} state
 * @property {number} token
 * @property {string} sequencer
 * @property {string} reason of a loss
 * @property {string} text
 * @property {string} [error] of a refusal
 * @property {Instant} until
 * @property {Instant} received
 *
 * @typedef {{ id: string, path: string, ttl: number }} Renewable
 */

/** @param {string} id */
function targetOf(id) {
  return `/v1/locks/${encodeURIComponent(id)}`;
}

/**
 * @param {Gateway} gateway
 * @param {string} path
 * @param {Request} request
 * @returns {Promise<Answer>}
 */
async function ask(gateway, path, request) {
  const sent = now(); // before the request, because its answer may come late
  const response = await gateway.send(request);
  const body = parse(response);
  if (typeof body?.id !== "string" || typeof body.safe_ms !== "number")
    throw gateway.refusal(path, response);
  gateway.heard(response);
  const until = { monotonic: sent.monotonic + body.safe_ms, wall: sent.wall + body.safe_ms };
  const { id, state, token, sequencer, error } = body;
  const { reason = "unknown", text = "the gateway gives no reason" } = body;
  return { id, state, token, sequencer, error, reason, text, until, received: now() };
}

/**
 * Resolves with the next answer, or with undefined once the claim is ending. The gateway holds the
 * answer back for up to a sixth of the ttl while the state is the one seen. A repetition asks for
 * it at once.
 * @param {Gateway} gateway
 * @param {Renewable} claim
 * @param {string} seen
 * @param {AbortSignal} ending
 * @param {(error: CoordError) => void} onFailure throws to give up
 */
async function renew(gateway, { id, path, ttl }, seen, ending, onFailure) {
  const pauses = new Backoff();
  for (let query = `?seen=${encodeURIComponent(seen)}`; !ending.aborted; query = "") {
    try {
      return await ask(gateway, path, {
        method: "POST",
        target: targetOf(id) + query,
        timeout: ttl / 4,
        isUrgent: true,
      });
    } catch (error) {
      onFailure(asFailure(error));
    }
    await wait({ timeout: pauses.next(pauseLimit(gateway, ttl / 10)), signal: ending });
  }
  return undefined;
}

module.exports = { ask, renew, targetOf };
