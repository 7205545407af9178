// The thread that renews all grants of the process; see renewer.cjs.
"use strict";

const { workerData } = require("node:worker_threads");

const { Gateway } = require("./gateway.cjs");
const { renew } = require("./renewal.cjs");

/**
 * @import { Knowledge } from "./gateway.cjs"
 * @import { Renewable } from "./renewal.cjs"
 */

// A lock that is released sooner costs no renewal.
const FIRST_RENEWAL = 50;

/** @type {import("node:worker_threads").MessagePort} */
const port = workerData;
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

port.on("message", ({ knowledge, claim, stop }) => {
  if (stop) {
    clearTimeout(grants.get(stop)?.timer);
    grants.get(stop)?.ending?.abort();
    grants.delete(stop);
    return;
  }
  const timer = setTimeout(() => {
    const ending = new AbortController();
    grants.set(claim.id, { timer, ending });
    void keep(knowledge, claim, ending.signal);
  }, FIRST_RENEWAL);
  grants.set(claim.id, { timer });
});
