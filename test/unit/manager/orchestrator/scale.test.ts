import assert from "node:assert/strict";
import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import { lowestFree, scaleDownVictims } from "../../../../src/manager/orchestrator/modes/scale.ts";
import { numberedSlot, slotsOf } from "../../../../src/manager/orchestrator/slots.ts";
import { aNode, aService, aTask } from "../../../support/fakes/builders.ts";

const nodes = new Map(["a", "b", "c"].map((id) => [id, aNode({ id })]));

describe("scaleDownVictims", () => {
  it("removes the replica of a node that is cut off first", () => {
    const cuts = Object.entries({ a: ["b", "c"], b: ["a"], c: ["a"] });
    const cut = new Map(
      cuts.map(([id, peers]) => {
        const dataPaths = { broken: peers.map((nodeId) => ({ nodeId })) };
        return [id, aNode({ id, description: { dataPaths } })];
      }),
    );
    const tasks = ["a", "b", "b", "c"].map((nodeId, at) =>
      aTask({ id: `t${at}`, slot: at + 1, nodeId, networks: [{}] }),
    );
    const victims = scaleDownVictims(slotsOf(aService(), tasks, cut, numberedSlot), 2, cut);
    assert.deepEqual(
      victims.map(({ key }) => key.slot),
      [1, 3],
    );
  });

  // Each pair is the node and state of a slot, starting at slot 1.
  const cases: { name: string; given: [string, TaskState][]; count: number; want: number[] }[] = [
    {
      name: "removes from the node with the most replicas",
      given: [
        ["a", "RUNNING"],
        ["a", "RUNNING"],
        ["b", "RUNNING"],
      ],
      count: 1,
      want: [2],
    },
    {
      name: "removes tasks that are not running first on nodes with equal counts",
      given: [
        ["a", "PREPARING"],
        ["b", "RUNNING"],
        ["c", "RUNNING"],
      ],
      count: 1,
      want: [1],
    },
    {
      name: "removes tasks without a node first",
      given: [
        ["a", "RUNNING"],
        ["", "PENDING"],
        ["a", "RUNNING"],
      ],
      count: 1,
      want: [2],
    },
    {
      name: "keeps one replica on each node as long as possible",
      given: [
        ["a", "RUNNING"],
        ["a", "RUNNING"],
        ["a", "RUNNING"],
        ["b", "RUNNING"],
        ["c", "RUNNING"],
      ],
      count: 2,
      want: [3, 2],
    },
    {
      name: "removes slots without a live task first",
      given: [
        ["a", "FAILED"],
        ["", "PENDING"],
        ["a", "RUNNING"],
      ],
      count: 2,
      want: [1, 2],
    },
    {
      name: "removes nothing for a negative count",
      given: [["a", "RUNNING"]],
      count: -1,
      want: [],
    },
  ];
  for (const { name, given, count, want } of cases) {
    it(name, () => {
      const tasks = given.map(([nodeId, state], n) =>
        aTask({ id: `t${n + 1}`, slot: n + 1, nodeId, status: { state } }),
      );
      const slots = slotsOf(aService(), tasks, nodes, numberedSlot);
      const victims = scaleDownVictims(slots, count).map((slot) => slot.key.slot);
      assert.deepEqual(victims, want);
    });
  }
});

describe("lowestFree", () => {
  const cases = [
    { name: "starts at the first number", taken: [], count: 2, first: 1, want: [1, 2] },
    { name: "fills gaps", taken: [1, 3], count: 3, first: 1, want: [2, 4, 5] },
    { name: "from zero", taken: [1], count: 2, first: 0, want: [0, 2] },
    { name: "none", taken: [], count: 0, first: 1, want: [] },
  ];
  for (const { name, taken, count, first, want } of cases) {
    it(name, () => assert.deepEqual(lowestFree(new Set(taken), count, first), want));
  }
});
