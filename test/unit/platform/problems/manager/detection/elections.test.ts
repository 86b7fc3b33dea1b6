import assert from "node:assert/strict";
import type { Election } from "../../../../../../src/gen/skep/Election.ts";
import { nextElections } from "../../../../../../src/manager/membership/election-recorder.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { electionProblems } from "../../../../../../src/platform/problems/manager/detection/election-problems.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

const minuteMs = 60_000;

/** Each term ends in the minute of its number. */
function election(term: number): Election {
  return {
    term,
    at: toTimestamp(term * minuteMs),
    nodeId: "a",
    cause: "disk",
    delayMs: term * 1_000,
  };
}

describe("frequent elections", () => {
  const cases = [
    { name: "are more than two", stored: [], known: [1, 2], minute: 3, want: [] },
    { name: "begin with the third", stored: [], known: [1, 2, 3], minute: 3, want: [1, 2, 3] },
    {
      name: "outlast a restart of all managers",
      stored: [1, 2, 3],
      known: [],
      minute: 5,
      want: [1, 2, 3],
    },
    {
      name: "go on with each further one",
      stored: [1, 2, 3],
      known: [3, 12],
      minute: 12,
      want: [1, 2, 3, 12],
    },
    { name: "end after ten calm minutes", stored: [1, 2, 3], known: [13], minute: 13, want: [] },
  ];
  for (const { name, stored, known, minute, want } of cases) {
    it(name, () => {
      const next = nextElections(stored.map(election), known.map(election), minute * minuteMs);
      assert.deepEqual(next, want.map(election));
    });
  }

  it("are a problem that names causes and managers, until they are old", () => {
    const memory = createMemoryStore(new FakeClock());
    const elections = [
      { ...election(1), cause: "starved", nodeId: "gone" },
      election(2),
      election(3),
    ];
    memory.seed("cluster", aCluster({ frequentElections: { elections } }));
    memory.seed("node", aNode({ id: "a", description: { hostname: "m1" } }));
    assert.match(
      electionProblems(memory.store.view(), 12 * minuteMs)[0]?.text ?? "",
      /^3 recent .*: the disk was slow on m1 for up to 3 s; .* starved .* a former manager .*faster disk/,
    );
    assert.deepEqual(electionProblems(memory.store.view(), 13 * minuteMs), []);
  });
});
