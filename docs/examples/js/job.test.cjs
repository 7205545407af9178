const assert = require("node:assert/strict");
const { setTimeout: sleep } = require("node:timers/promises");
const { TestCell } = require("coord-client/testing");

const test = globalThis.test ?? require("node:test"); // Jest's, or else Node's

test("the job runs again only after a loss", async () => {
  const server = await TestCell.start();
  try {
    const tick = new Date();
    const interrupted = server.cell.once("/jobs/report", tick, async ({ signal }) => {
      await server.revoke("/jobs/report");
      while (!signal.aborted) await sleep(10);
    });
    await assert.rejects(interrupted, { code: "LOST" });
    let runs = 0;
    await Promise.all([1, 2, 3].map(() => server.cell.once("/jobs/report", tick, () => runs++)));
    assert.equal(runs, 1);
  } finally {
    await server.close();
  }
});
