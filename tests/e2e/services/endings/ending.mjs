// The program of test_endings.py for JavaScript: ending.mjs ENDING PATH.
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

import { Cell } from "../../../../libcoord/js/index.js";

const work = (name) => async (grant) => {
  let now = Date.now();
  for (const end = now + grant.safeFor(); now < end; now = Date.now()) {
    console.log(name, now);
    await sleep(50);
  }
};

const [ending, path] = process.argv.slice(2);
const cell = new Cell();
const shutdown = new AbortController();
const { signal } = shutdown;
process.on("SIGTERM", async () => {
  shutdown.abort();
  await cell.close();
  await sleep(1000); // other cleanup
  process.exit();
});
cell.withLock(`${path}/lock`, { signal }, work("lock")).catch(console.error);
cell.lead(`${path}/lead`, "me", { signal }, work("lead")).catch(console.error);
await once(process.stdin, "data");
process.stdin.destroy();
if (ending === "close") await cell.close();
if (ending === "error") throw new Error("uncaught");
