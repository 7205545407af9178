/** Calls work unless a replica has finished it for the hour of now. */
exports.oncePerHour = (cell, now, work) =>
  cell.withLock("/jobs/report", async (grant) => {
    const hour = now.toISOString().slice(0, 13);
    const done = await cell.get("/jobs/report/done");
    if (done && done.text >= hour) return;
    await work(grant.signal);
    grant.signal.throwIfAborted(); // the work may have stopped half way
    await cell.put("/jobs/report/done", hour, { ifHeld: grant });
  });
