import assert from "node:assert/strict";
import { timestampMs, toTimestamp } from "../../../../../src/model/time.ts";
import { nextAgreedTime } from "../../../../../src/platform/clocks/manager/agree.ts";

const startMs = Date.UTC(2026, 2, 1);
const hourMs = 3_600_000;

describe("the time on which the nodes agree", () => {
  // Clocks are in hours since the last agreement. The first is the leader's.
  const cases: [name: string, clocks: number[], voters: number, nodes: number, want: string][] = [
    ["stays for an hour", [0.5, 0.51, 0.5], 3, 3, "stays"],
    ["is then renewed", [1, 1, 1], 3, 3, "at 1, cluster 0"],
    ["ignores a leader that is ahead", [901, 1, 1], 3, 3, "at 1, cluster 900, n0 900"],
    ["ignores a worker that is behind", [1, 1, -899], 3, 3, "at 1, cluster 0, n2 -900"],
    ["follows all clocks after a long pause", [900, 900, 900], 3, 3, "at 900, cluster 0"],
    ["waits for a majority", [900, 900], 5, 5, "stays"],
    ["is not moved by the only node that is up", [900], 1, 3, "stays"],
    ["stands still while two nodes disagree", [902, 2], 2, 2, "at 0, cluster 900, n0 900"],
    ["is the clock of a single node", [2], 1, 1, "at 2, cluster 0"],
  ];
  for (const [name, hours, voters, nodes, want] of cases) {
    it(name, () => {
      const clocks = new Map(hours.map((hour, at) => [`n${at}`, startMs + hour * hourMs]));
      const readings = { clocks, voters, nodes, clusterNowMs: clocks.get("n0") ?? 0 };
      const stored = { at: toTimestamp(startMs), clusterAheadMs: 0, wrongClocks: [] };
      const next = nextAgreedTime(stored, readings);
      const words = next && [
        `at ${(timestampMs(next.at) - startMs) / hourMs}`,
        `cluster ${next.clusterAheadMs / hourMs}`,
        ...next.wrongClocks.map(({ nodeId, aheadMs }) => `${nodeId} ${aheadMs / hourMs}`),
      ];
      assert.equal(words?.join(", ") ?? "stays", want);
      assert.equal(nextAgreedTime(next ?? stored, readings), undefined);
    });
  }
});
