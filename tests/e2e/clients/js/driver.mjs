// The driver of the scenarios for JavaScript; ../README.md has its protocol.
import { EventEmitter, on } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import { Cell, LostError } from "../../../../libcoord/js/index.js";

const STEP_TIME = 50;
const WATCHES = { get: "watch", children: "watchChildren", leader: "watchLeader" };
const base64 = (bytes) => Buffer.from(bytes).toString("base64");
const SHOW = {
  get: (node) => node && { content: base64(node.content), generation: node.generation },
  children: (list) =>
    list.map(({ name, content, held }) => ({ name, content: base64(content), held })),
  leader: (leader) => leader && { value: leader.value, token: leader.token },
};

const calls = new Map();
let cell;

function describe(error) {
  return {
    error: error.name === "AbortError" ? "CANCELLED" : error.code,
    text: error.message,
    reason: error.reason,
  };
}

function onRetry(error) {
  console.log(JSON.stringify({ id: "", event: "retry", ...describe(error) }));
}

function stateOf(grant) {
  const at = Date.now();
  return {
    at,
    token: grant.token,
    tick_ms: grant.tick?.getTime(),
    safe_ms: Math.floor(grant.safeFor()),
    reason: grant.signal.reason?.reason,
  };
}

class Call {
  stop = new AbortController();
  orders = new EventEmitter();

  constructor(order) {
    this.order = order;
  }

  report(event, fields) {
    console.log(JSON.stringify({ id: this.order.id, event, ...fields }));
  }

  async step(grant) {
    for (let i = 0; i < this.order.steps && !grant.signal.aborted; i++) {
      this.report("step", stateOf(grant));
      await sleep(STEP_TIME);
    }
  }

  async obey(grant) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, this.order.block_ms ?? 0);
    this.grant = grant;
    this.report("granted", stateOf(grant));
    grant.signal.addEventListener("abort", () => {
      const { code } = grant.signal.reason;
      if (code !== "RELEASED")
        this.report(code === "LOST" ? "warned" : "cancelled", stateOf(grant));
    });
    for await (const [op] of on(this.orders, "order")) {
      if (op === "return") return;
      if (op === "throw") throw Object.assign(new Error("thrown"), { code: "THROWN" });
      if (op === "look") this.report("state", stateOf(grant));
      if (op === "nest")
        this.report(
          "nested",
          await cell.withLock(this.order.path, { try: true }, () => ({})).catch(describe),
        );
    }
  }

  hold(work) {
    const {
      op,
      path,
      value,
      try: once,
      shared,
      transient,
      limit,
      wait_ms,
      ttl_ms,
      margin_ms,
    } = this.order;
    const options = {
      try: once,
      shared,
      transient,
      limit,
      timeout: wait_ms,
      ttl: ttl_ms,
      margin: margin_ms,
      signal: this.stop.signal,
      awaitRelease: !this.order.async_release,
    };
    const { tick_ms, period_ms } = this.order;
    if (op === "once")
      return cell.once(path, tick_ms ? new Date(tick_ms) : period_ms, options, work);
    return op === "lead"
      ? cell.lead(path, value, options, work)
      : cell.withLock(path, options, work);
  }

  async serve() {
    let goesOn = true;
    this.orders.once("order", () => (goesOn = false));
    while (goesOn) {
      await this.hold(() => cell.get(this.order.path).then(() => sleep(4 * STEP_TIME)));
      this.report("served");
    }
  }

  async cycle() {
    const times = [];
    while (times.length < this.order.count) {
      const began = performance.now();
      const { path, transient, async_release } = this.order;
      const options = { transient, awaitRelease: !async_release };
      await cell.withLock(path.replace("#", times.length), options, () => {});
      times.push((performance.now() - began) * 1000);
    }
    return times;
  }

  async perform() {
    const { op, path, content = "", watch, steps, if_generation, if_absent, if_held } = this.order;
    const { signal } = this.stop;
    const conditions = {
      ifGeneration: if_generation,
      ifHeld: calls.get(if_held)?.grant,
    };
    cell ??= new Cell(process.env.REPORT_RETRIES ? { onRetry } : {});
    if (watch)
      for await (const value of cell[WATCHES[op]](path, { signal }))
        this.report("value", { value: SHOW[op](value) });
    if (watch) return undefined;
    if (op === "once" && steps) return this.hold((grant) => this.step(grant));
    while (steps) {
      this.report("round", await this.hold((grant) => this.step(grant)).catch(describe));
      await sleep(4 * STEP_TIME);
    }
    if (op in SHOW) return SHOW[op](await cell[op](path, { signal }));
    if (op === "put") return cell.put(path, content, { ...conditions, ifAbsent: if_absent });
    if (op === "delete") return cell.delete(path, conditions);
    const { keep_ms, sequencer, note, wait_ms, try: tries } = this.order;
    if (op === "keep")
      return cell.keep(path, keep_ms, { note, try: tries, timeout: wait_ms, signal });
    if (op === "renew") return cell.renew(sequencer, keep_ms);
    if (op === "unlock") return cell.unlock(sequencer);
    if (op === "serve") return this.serve();
    if (op === "inspect") {
      const { aborted, reason } = conditions.ifHeld.signal;
      return { has_ended: aborted, is_alarm: reason instanceof LostError };
    }
    if (op === "cycles") return this.cycle();
    if (op === "close") return cell.close();
    return this.hold((grant) => this.obey(grant));
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const order = JSON.parse(line);
  if (!calls.has(order.id)) {
    const call = new Call(order);
    calls.set(order.id, call);
    call
      .perform()
      .then((result) => ({ result }), describe)
      .then((end) => call.report("done", end));
  } else if (order.op === "cancel") {
    calls.get(order.id).stop.abort();
  } else {
    calls.get(order.id).orders.emit("order", order.op);
  }
}
