// A user's test, which ../test_test_cells.py runs. Its argument says what it does under a lock.
import { setTimeout as sleep } from "node:timers/promises";

import { TestCell } from "../../../../libcoord/js/testing.js";

const server = await TestCell.start();
try {
  await new Promise((held) => {
    const work = () => {
      held();
      return sleep(3_600_000);
    };
    void server.cell.withLock("/a", work);
  });
  if (process.argv[2] === "Fail") throw new Error("the message of the test");
  if (process.argv[2] === "Revoke") {
    await server.revoke("/a");
    await server.revoke("/free");
  }
  console.log("holds");
  await sleep(3_600_000);
} finally {
  await server.close();
}
