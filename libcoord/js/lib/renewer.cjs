// Grants are renewed in a worker thread, because the work may block the event loop for longer than
// a lease. The thread starts with the first claim, and does not keep the process alive.
"use strict";

const { join } = require("node:path");
const { MessageChannel, Worker, receiveMessageOnPort } = require("node:worker_threads");

const { CoordError } = require("./errors.cjs");

/**
 * @import { Knowledge } from "./gateway.cjs"
 * @import { Lease } from "./lease.cjs"
 * @import { Answer, Renewable } from "./renewal.cjs"
 */

/** @type {Map<string, { lease: Lease, report: (error: CoordError) => void }>} */
const grants = new Map();
/** @type {import("node:worker_threads").MessagePort | undefined} */
let port;
/** @type {CoordError | undefined} */
let broken;

/** @param {{ id: string, answer?: Answer, failure?: { code: string, message: string } }} message */
function receive({ id, answer, failure }) {
  if (answer) grants.get(id)?.lease.update(answer);
  if (failure) grants.get(id)?.report(new CoordError(failure.code, failure.message));
}

/** Starts the thread unless it runs. Throws if it has failed. */
function prepare() {
  if (broken) throw broken;
  if (port) return;
  const { port1, port2 } = new MessageChannel();
  const worker = new Worker(join(__dirname, "renewer-thread.cjs"), {
    workerData: port2,
    transferList: [port2],
    execArgv: [], // a thread refuses some of the program's, such as --input-type
  });
  worker.on("error", (cause) => {
    broken = new CoordError("INTERNAL", `the thread for renewals has failed: ${cause}`, { cause });
    for (const { lease } of grants.values()) lease.warn("unknown", broken.message);
  });
  worker.unref();
  port = port1.on("message", receive);
  port.unref();
}

/** Delivers the answers that have arrived while the event loop was busy. */
function catchUp() {
  for (let next; port && (next = receiveMessageOnPort(port)); ) receive(next.message);
}

/**
 * @param {Knowledge} knowledge
 * @param {Renewable} claim
 * @param {Lease} lease
 * @param {(error: CoordError) => void} report
 */
function start(knowledge, claim, lease, report) {
  prepare();
  grants.set(claim.id, { lease, report });
  port?.postMessage({ knowledge, claim });
}

/** @param {string} id */
function stop(id) {
  grants.delete(id);
  port?.postMessage({ stop: id });
}

module.exports = { catchUp, prepare, start, stop };
