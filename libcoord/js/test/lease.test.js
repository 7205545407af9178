// The scenarios in tests/e2e/clients cover the rest. They cannot move one clock alone.
import assert from "node:assert/strict";
import { test } from "node:test";

import { Lease, now } from "../lib/lease.cjs";

for (const clock of ["monotonic", "wall"]) {
  test(`the ${clock} clock alone ends a lease`, () => {
    const received = now();
    const future = { monotonic: received.monotonic + 60_000, wall: received.wall + 60_000 };
    const warnings = [];
    const granted = { until: { ...future, [clock]: received[clock] - 1 }, received };
    const lease = new Lease({ path: "/a", ttl: 12_000, margin: 2000 }, granted, (loss) =>
      warnings.push(loss),
    );
    lease.update({ state: "held", until: future, received });
    assert.equal(lease.check(), 0);
    assert.equal(warnings.length, 1);
  });
}
