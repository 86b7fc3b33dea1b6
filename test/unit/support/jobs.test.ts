import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { planJobs, runInLanes } from "../../support/runner/jobs.ts";
import { table } from "../../support/tables.ts";

table("planJobs", (files: string[]) => planJobs(files).map((job) => job.files.join(" ")), {
  "starts real daemons first, and emulated machines last": [
    ["host/a", "unit/a", "integration/routes/a", "integration/routes/b"],
    ["integration/routes/a", "integration/routes/b", "unit/a", "host/a"],
  ],
  "groups fast files by folder, the largest group first": [
    ["unit/cli/a", "unit/client/a", "unit/dns/a"],
    ["unit/client/a unit/dns/a", "unit/cli/a"],
  ],
  "keeps a file that may call other programs apart": [
    ["unit/ca/a", "unit/ca/signer", "unit/rpc/recheck", "unit/runtime/log-reader"],
    ["unit/ca/a unit/runtime/log-reader", "unit/ca/signer unit/rpc/recheck"],
  ],
  "keeps a file that needs root apart": [
    ["unit/image/a", "unit/image/unpack"],
    ["unit/image/a", "unit/image/unpack"],
  ],
});

describe("runInLanes", () => {
  for (const [name, files, want] of [
    [
      "runs four files at a time",
      [..."abcdef"].map((file) => `integration/x/${file}`),
      [1, 2, 3, 4, 4, 4],
    ],
    ["runs two scenarios of the application at a time", ["app/a", "app/b", "app/c"], [1, 2, 2]],
    ["runs emulated machines alone", ["app/a", "unit/a", "host/a", "host/b"], [1, 2, 1, 1]],
  ] as const) {
    it(name, async () => {
      let running = 0;
      const runningAtStarts: number[] = [];
      await runInLanes(planJobs(files), async () => {
        running += 1;
        runningAtStarts.push(running);
        await setImmediate();
        running -= 1;
      });
      assert.deepEqual([runningAtStarts, running], [want, 0]);
    });
  }
});
