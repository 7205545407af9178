import { setTimeout as sleep } from "node:timers/promises";
import { Cell } from "coord-client";

const shutdown = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => shutdown.abort());

async function schedule(grant) {
  for (;;) {
    const now = new Date().toISOString();
    try {
      await cell.put("/scheduler/last-run", now, { ifHeld: grant, signal: grant.signal });
      console.log("leading with the token", grant.token);
    } catch (error) {
      console.error(error.message);
    }
    await sleep(1000, undefined, { signal: grant.signal });
  }
}

const cell = new Cell({ onRetry: (error) => console.error(error.message) });
try {
  await cell.lead("/scheduler/leader", "10.0.0.7:8080", { signal: shutdown.signal }, schedule);
} catch (error) {
  if (!shutdown.signal.aborted) throw error;
}
