// The client against its own test cell.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { Cell } from "../index.js";
import { TestCell } from "../testing.js";

const PATIENCE_MS = 30_000; // it only ends a test that hangs

// The test cell finds the programs of a build in this checkout. COORD_BIN overrides that.
const build = fileURLToPath(new URL("../../../build/", import.meta.url));
const folders = ["test/bin", "bin", "release/bin", "demo/bin"].map((bin) => build + bin);
process.env.PATH = [...folders, process.env.PATH].join(":");

/** The body gets a client, its server, and a signal that aborts if the test hangs. */
function testWithCell(name, body) {
  test(name, async () => {
    const server = await TestCell.start();
    try {
      await body(server.cell, server, AbortSignal.timeout(PATIENCE_MS));
    } finally {
      await server.close();
    }
  });
}

/** Revokes a lock, and waits until its holder is warned. */
async function revoke(server, path, grant) {
  const warned = once(grant.signal, "abort", { signal: AbortSignal.timeout(PATIENCE_MS) });
  await Promise.all([server.revoke(path), warned]);
}

testWithCell("a lock excludes others until its work ends", async (cell, _, signal) => {
  const first = await cell.withLock("/lock", async (grant) => {
    await assert.rejects(cell.withLock("/lock", { try: true, signal }, assert.fail), {
      code: "LOCK_HELD",
    });
    await assert.rejects(cell.withLock("/lock", { timeout: 50, signal }, assert.fail), {
      code: "TIMEOUT",
    });
    await cell.put("/data", "mine", { ifHeld: grant });
    return grant;
  });
  assert.equal(first.signal.reason.code, "RELEASED");
  await assert.rejects(cell.put("/data", "late", { ifHeld: first }), { code: "STALE_SEQUENCER" });
  assert.ok((await cell.withLock("/lock", { signal }, (grant) => grant.token)) > first.token);
});

testWithCell("shared holders exclude only a writer", async (cell, _, signal) => {
  await cell.withLock("/lock", { shared: true }, async () => {
    await assert.rejects(cell.withLock("/lock", { try: true, signal }, assert.fail), {
      code: "LOCK_HELD",
    });
    assert.ok(await cell.withLock("/lock", { shared: true, try: true, signal }, () => true));
  });
});

testWithCell("a loss stops the work and is reported", async (cell, server) => {
  let warning;
  const call = cell.withLock("/lock", async (grant) => {
    await revoke(server, "/lock", grant);
    warning = grant.signal.reason;
  });
  await assert.rejects(call, { code: "LOST", reason: "revoked" });
  assert.equal(warning?.reason, "revoked");
});

testWithCell(
  "a leader campaigns again after a loss, and then resigns",
  async (cell, server, signal) => {
    const tokens = [];
    await cell.lead("/election", "me", { signal }, async (grant) => {
      const { value, token } = await cell.leader("/election");
      assert.deepEqual([value, token], ["me", grant.token]);
      if (tokens.push(token) === 1) await revoke(server, "/election", grant);
    });
    assert.equal(tokens.length, 2);
    assert.ok(tokens[1] > tokens[0]);
    assert.equal(await cell.leader("/election"), null);
  },
);

testWithCell("once runs a tick until it has succeeded", async (cell, server, signal) => {
  const [tick, next] = [120_000, 60_000].map((ago) => new Date(Date.now() - ago));
  const run = (when, work) => cell.once("/job", when, { signal }, work);
  const failure = new Error("the job failed");
  await assert.rejects(
    run(tick, () => Promise.reject(failure)),
    failure,
  );
  await assert.rejects(
    run(tick, (grant) => revoke(server, "/job", grant)),
    { code: "LOST" },
  );

  const [results, ticks] = [[], []];
  for (const when of [tick, tick, next, tick]) {
    results.push(await run(when, (grant) => ticks.push(grant.tick)));
  }
  assert.deepEqual(results, [true, false, true, false]);
  assert.deepEqual(ticks, [tick, next]);
});

testWithCell("a watch follows a node from creation to deletion", async (cell, _, signal) => {
  const watch = cell.watch("/node", { signal });
  assert.equal((await watch.next()).value, null);
  for (const text of ["one", "two"]) {
    await cell.put("/node", text);
    assert.equal((await watch.next()).value.text, text);
  }
  await cell.delete("/node");
  assert.equal((await watch.next()).value, null);
  await watch.return();
});

testWithCell("promises that the work returns end before the release", async (cell) => {
  const year = 365 * 86_400_000;
  const calls = [
    (work) => cell.withLock("/parts", work),
    (work) => cell.lead("/parts", "", work),
    (work) => cell.once("/parts", year, work),
  ];
  for (const call of calls) {
    let wasHeld = false;
    const fail = async () => {
      await setImmediate();
      throw new Error("the mail server is down");
    };
    const write = async (grant) => {
      await cell.get("/parts");
      await cell.put("/sent", "", { ifHeld: grant });
      wasHeld = !grant.signal.aborted;
    };
    const shapes = [
      (...parts) => [1, ...parts],
      (...parts) => new Set(parts),
      (a, b) => new Map([[a, b]]),
      (a, b) => ({ a, b }),
      (a, b) => [[a], [[b]]],
      (a, b) => ({ eu: [a], us: new Map([[1, new Set([b])]]) }),
    ];
    for (const shape of shapes) {
      wasHeld = false;
      await assert.rejects(
        call((grant) => shape(fail(), write(grant))),
        /mail server/,
      );
      assert.ok(wasHeld);
    }
  }
  assert.equal(await cell.once("/parts", year, () => [Promise.resolve()]), true);
  assert.equal(await cell.once("/parts", year, assert.fail), false);
});

testWithCell("the search for promises ends at its depth, and in cycles", async (cell) => {
  const nest = (item, depth) => (depth === 0 ? item : [nest(item, depth - 1)]);
  const failed = Promise.reject(new Error("the mail server is down"));
  failed.catch(() => {});
  await assert.rejects(
    cell.withLock("/deep", () => nest(failed, 8)),
    /mail server/,
  );
  await cell.withLock("/deep", () => nest(failed, 9));
  const cycle = [];
  cycle.push(...Array(1000).fill(cycle));
  assert.equal(await cell.withLock("/deep", () => cycle), cycle);
});

testWithCell("the data that the work returns is left alone", async (cell) => {
  const guarded = Object.defineProperty({}, "field", { enumerable: true, get: assert.fail });
  const rows = [Object.defineProperty([], 0, { get: assert.fail })];
  for (const data of [
    rows,
    guarded,
    { query: { then: assert.fail } },
    [[{ then: assert.fail }]],
    null,
  ]) {
    assert.equal(await cell.withLock("/data", () => data), data);
  }
  assert.deepEqual([...(await cell.withLock("/data", () => [1, 2].values()))], [1, 2]);
});

test("an unknown option is refused before anything is sent", async () => {
  const wrong = { ifSequencer: "s" };
  const refusal = { code: "INVALID", message: /^ifSequencer: / };
  assert.throws(() => new Cell(wrong), refusal);
  const cell = new Cell({ address: "unix:/nonexistent/gateway" });
  const calls = [
    cell.withLock("/a", wrong, assert.fail),
    cell.once("/a", 1000, wrong, assert.fail),
    cell.lead("/a", "", wrong, assert.fail),
    cell.keep("/a", 1000, wrong),
    cell.renew("s", 1000, wrong),
    cell.put("/a", "", wrong),
    ...["unlock", "leader", "get", "children", "delete"].map((name) => cell[name]("/a", wrong)),
    ...["watch", "watchChildren", "watchLeader"].map((name) => cell[name]("/a", wrong).next()),
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, refusal)));
  await assert.rejects(cell.put("/a", "", "s"), { code: "INVALID" });
  await assert.rejects(cell.delete("/a", { ifAbsent: true }), { code: "INVALID" });
});
