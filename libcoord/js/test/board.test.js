import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";

import { Board, SLOTS, SLOT_BYTES } from "../lib/board.cjs";

const SWEEPER = `
const { parentPort, workerData } = require("node:worker_threads");
const board = new (require(workerData.file).Board)(workerData.memory);
const taken = [];
parentPort.postMessage("ready");
while (taken.at(-1) !== "end") board.sweep((text) => taken.push(text));
parentPort.postMessage(taken);`;

test("only an offer that outlasts a sweep is taken", () => {
  const board = new Board();
  const taken = [];
  const sweep = () => new Board(board.memory).sweep((text) => taken.push(text));
  const [short, long] = [board.offer("short"), board.offer("/längé")];
  assert.deepEqual([board.needsSweep(), board.needsSweep(), sweep()], [true, false, true]);
  assert.ok(board.withdraw(short));
  assert.equal(board.offer("next"), short);
  assert.deepEqual([board.needsSweep(), sweep(), taken], [false, true, ["/längé"]]);
  assert.deepEqual([sweep(), sweep(), taken], [false, false, ["/längé", "next"]]);
  assert.ok(!board.withdraw(long));
  assert.ok(board.needsSweep());
});

test("an offer beyond the bounds is refused", () => {
  const board = new Board();
  assert.equal(board.offer("é".repeat(SLOT_BYTES / 2 + 1)), undefined);
  for (let i = 0; i < SLOTS; i++) assert.notEqual(board.offer("x".repeat(SLOT_BYTES)), undefined);
  assert.equal(board.offer("x"), undefined);
});

test("another thread takes exactly the offers that were not withdrawn", async () => {
  const board = new Board();
  const file = fileURLToPath(new URL("../lib/board.cjs", import.meta.url));
  const worker = new Worker(SWEEPER, { eval: true, workerData: { file, memory: board.memory } });
  await once(worker, "message");
  const pause = new Int32Array(new SharedArrayBuffer(4));
  const expected = [];
  for (let i = 0; expected.length < 100; i++) {
    const text = `${i} `.repeat(1 + (i % 100));
    const slot = board.offer(text);
    if (i % 100 === 0) Atomics.wait(pause, 0, 0, 0.01);
    if (!board.withdraw(slot)) expected.push(text);
  }
  board.offer("end");
  assert.deepEqual((await once(worker, "message"))[0], [...expected, "end"]);
});
