// Grants are renewed in a worker thread, because the work may block the event loop for longer than
// a lease. The thread starts with the first claim, and does not keep the process alive.
"use strict";

const { join } = require("node:path");
const { MessageChannel, Worker, receiveMessageOnPort } = require("node:worker_threads");

const { Board } = require("./board.cjs");
const { CoordError } = require("./errors.cjs");
const { now } = require("./lease.cjs");

/**
 * @import { Knowledge } from "./gateway.cjs"
 * @import { Lease } from "./lease.cjs"
 * @import { Answer, Renewable } from "./renewal.cjs"
 */

/** @type {Map<string, { lease: Lease, report: (error: CoordError) => void, slot?: number }>} */
const grants = new Map();
/** @type {import("node:worker_threads").MessagePort | undefined} */
let port;
/** @type {Board | undefined} */
let board;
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
  if (typeof SharedArrayBuffer === "function") board = new Board(); // an option of V8 removes it
  const worker = new Worker(join(__dirname, "renewer-thread.cjs"), {
    workerData: { port: port2, memory: board?.memory },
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
  const offer = JSON.stringify({ knowledge, claim, since: Math.floor(now().monotonic) });
  const slot = board?.offer(offer);
  grants.set(claim.id, { lease, report, slot });
  if (slot === undefined) port?.postMessage({ offer });
  else if (board?.needsSweep()) port?.postMessage({});
}

/** @param {string} id */
function stop(id) {
  const slot = grants.get(id)?.slot;
  grants.delete(id);
  if (slot === undefined || !board?.withdraw(slot)) port?.postMessage({ stop: id });
}

module.exports = { catchUp, prepare, start, stop };
