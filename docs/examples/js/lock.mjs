import { Cell } from "coord-client";

const cell = new Cell(); // COORD_GATEWAY, or else 127.0.0.1:7470
await cell.withLock("/jobs/report", async (grant) => {
  // Real work passes grant.signal on: it aborts before the lock can pass on.
  console.log("alone, with the fencing token", grant.token);
});
