// The thread that renews all grants of the process; see renewer.cjs.
"use strict";

const { workerData } = require("node:worker_threads");

const { Board } = require("./board.cjs");
const { Gateway } = require("./gateway.cjs");
const { now } = require("./lease.cjs");
const { renew } = require("./renewal.cjs");

/**
 * @import { Knowledge } from "./gateway.cjs"
 * @import { Renewable } from "./renewal.cjs"
 */

// A lock that is released sooner costs no renewal.
const FIRST_RENEWAL = 50;
const SWEEP_PAUSE = FIRST_RENEWAL / 2;

/** @type {import("node:worker_threads").MessagePort} */
const port = workerData.port;
const board = workerData.memory ? new Board(workerData.memory) : undefined;
/** @type {NodeJS.Timeout | undefined} */
let nextSweep;
/** @type {Map<string, { timer: NodeJS.Timeout, ending?: AbortController }>} */
const grants = new Map();

/**
 * Renews until the work has ended, also after a warning.
 * @param {Knowledge} knowledge
 * @param {Renewable} claim
 * @param {AbortSignal} ending
 */
async function keep({ endpoint, addresses, resumes }, claim, ending) {
  const gateway = new Gateway(endpoint, addresses, resumes);
  for (let state = "held"; state !== "lost"; ) {
    const answer = await renew(gateway, claim, state, ending, ({ code, message }) =>
      port.postMessage({ id: claim.id, failure: { code, message } }),
    );
    if (!answer) break;
    port.postMessage({ id: claim.id, answer });
    state = answer.state;
  }
  gateway.close();
}

/** @param {string} offer */
function take(offer) {
  const { knowledge, claim, since } = JSON.parse(offer);
  const age = Math.min(Math.max(now().monotonic - since, 0), FIRST_RENEWAL);
  const timer = setTimeout(() => {
    const ending = new AbortController();
    grants.set(claim.id, { timer, ending });
    void keep(knowledge, claim, ending.signal);
  }, FIRST_RENEWAL - age);
  grants.set(claim.id, { timer });
}

/** @param {string} id */
function drop(id) {
  clearTimeout(grants.get(id)?.timer);
  grants.get(id)?.ending?.abort();
  grants.delete(id);
}

function sweep() {
  nextSweep = board?.sweep(take) ? setTimeout(sweep, SWEEP_PAUSE) : undefined;
}

// An empty message asks for a sweep.
port.on("message", ({ offer, stop }) => {
  if (stop) drop(stop);
  else if (offer) take(offer);
  else nextSweep ??= setTimeout(sweep, SWEEP_PAUSE);
});
