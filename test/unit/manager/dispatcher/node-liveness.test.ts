import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import { NodeLiveness } from "../../../../src/manager/dispatcher/node-liveness.ts";
import { aNode } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

describe("a new leader to which no node has connected yet", () => {
  for (const [count, seconds] of [
    [50, 10],
    [1_800, 40],
  ] as const) {
    it(`waits ${seconds} s for one of ${count} nodes`, async () => {
      const { store, seed, clock } = createMemoryStore();
      seed("node", ...Array.from({ length: count }, (_, at) => aNode({ id: `node${at}` })));
      const overdue: string[] = [];
      const onOverdue = (nodeId: string) => void overdue.push(nodeId);
      new NodeLiveness({ store, clock, log: silentLogger, onOverdue }).expect("node0");
      await clock.run(seconds * 1000 - 100);
      assert.deepEqual(overdue, []);
      await clock.run(200);
      assert.deepEqual(overdue, ["node0"]);
    });
  }
});
