import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { BrokenPathInput } from "../../../../../../src/gen/skep/BrokenPath.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import { withRecordedPaths } from "../../../../../../src/manager/dispatcher/path-reports.ts";
import { pathProblems } from "../../../../../../src/platform/problems/manager/detection/path-problems.ts";
import { pathsToAvoid } from "../../../../../../src/scheduler/broken-paths.ts";
import { nodeInfoOf } from "../../../../../../src/scheduler/node-info.ts";
import { SchedulingPass } from "../../../../../../src/scheduler/scheduling-pass.ts";
import { aNetwork, aNode, aTask } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

const nowMs = 100_000;
const networks = [{ networkId: "network1" }];

interface Given {
  /** "ad" means that node a cannot reach d. */
  readonly cuts: string;
  readonly path?: BrokenPathInput;
  readonly d?: NodeInput;
}

function clusterOf({ cuts, path, d }: Given) {
  const memory = createMemoryStore();
  memory.seed("network", aNetwork());
  for (const id of "abcd") {
    const broken = cuts
      .split(" ")
      .flatMap(([from, nodeId = ""]) => (from === id ? { nodeId, ...path } : []));
    const description = { hostname: id, dataPaths: { broken } };
    memory.seed("node", aNode({ id, description, ...(id === "d" && d) }));
  }
  return memory;
}

describe("broken data paths", () => {
  const all = "ad bd cd da db dc";
  const problems: [string, Given, RegExp][] = [
    ["a pair", { cuts: "ab ba" }, /^data-path .* node a and b \(4789\/udp\): open.*$/],
    ["a node that is cut off", { cuts: all }, /^.* node d and a, b, c \(.*$/],
    ["that node and a pair", { cuts: `${all} ba` }, /^.* a and b \(.*\n.* d and a, b, c \(.*$/],
    ["the MTU", { cuts: "ba", path: { passesSmallPackets: true } }, /^data-path .* a and b.*MTU/],
    [
      "the MTU that has cost a node its session",
      {
        cuts: "ad",
        path: { passesSmallPackets: true },
        d: { status: { state: "DOWN", hostAnswers: true } },
      },
      /a and d.*MTU/,
    ],
    ["WireGuard", { cuts: "ba", path: { isEncrypted: true } }, /^encryption .*51820\/udp/],
    ["nothing of a dead node", { cuts: all, d: { status: { state: "DOWN" } } }, /^$/],
    ["nothing of one that may be dead", { cuts: all, path: { sinceMs: nowMs - 9_000 } }, /^$/],
    ["nothing of one that is silent", { cuts: "ad bd", path: { sinceMs: nowMs - 40_000 } }, /^$/],
    ["nothing of a lost leader", { cuts: "ad bd", d: { status: { state: "UNKNOWN" } } }, /^$/],
    ["a pair that agrees, early", { cuts: "ab ba", path: { sinceMs: nowMs - 15_000 } }, /a and b/],
    ["nothing of one that returns", { cuts: all, d: { status: { returnedAtMs: nowMs } } }, /^$/],
    ["nothing of nonsense", { cuts: "aa ax" }, /^$/],
  ];
  for (const [name, given, want] of problems) {
    it(`name ${name}`, () => {
      const found = pathProblems(clusterOf(given).store.view(), nowMs);
      assert.match(found.map(({ kind, text }) => `${kind} ${text}`).join("\n"), want);
    });
  }

  const placements: [string, Given & { peerOn?: string; only?: string }, string][] = [
    ["d is cut off", { cuts: all }, "abc"],
    ["d is cut off and has a peer", { cuts: all, peerOn: "d" }, "abc"],
    ["no other node is allowed", { cuts: all, only: "d" }, "d"],
    ["only WireGuard is cut", { cuts: all, path: { isEncrypted: true } }, "abcd"],
    ["a cannot reach a peer", { cuts: "ab", peerOn: "b" }, "bcd"],
    ["they could not reach each other", { cuts: "ab" }, "acd"],
  ];
  for (const [name, given, want] of placements) {
    it(`leave new tasks the nodes ${want} if ${name}`, () => {
      const view = clusterOf(given).store.view();
      const pass = new SchedulingPass(nowMs, (id) => view.get("network", id));
      const peers = [aTask({ serviceId: "other", networks })];
      const infos = [...view.all("node")].map((node) =>
        nodeInfoOf(node, node.id === given.peerOn ? peers : []),
      );
      for (const _ of pass.addNodes(infos));
      const spec = { placement: { constraints: given.only ? [`node.id==${given.only}`] : [] } };
      const placed = pass.place([..."1234"].map((id) => aTask({ id, nodeId: "", networks, spec })));
      const used = new Set(placed.assignments.map(({ nodeId }) => nodeId));
      assert.deepEqual([used, placed.unplaced], [new Set(want), []]);
    });
  }

  function afterReport(broken: BrokenPathInput[], tasksOn = "") {
    const { store, seed } = clusterOf({ cuts: "ab", path: { sinceMs: 5 } });
    for (const id of tasksOn) seed("task", aTask({ id, nodeId: id, networks }));
    const node = must(store.view().get("node", "a"), "a");
    const report = must(aNode({ description: { dataPaths: { broken } } }).description, "it");
    return { ...node, description: withRecordedPaths({ view: store.view(), nowMs }, node, report) };
  }

  it("are dated by the leader, and limited", () => {
    const report = [..."b".padEnd(500, "c")].map((nodeId) => ({ nodeId, sinceMs: 1 }));
    const stored = afterReport(report).description.dataPaths?.broken ?? [];
    assert.deepEqual([stored.length, stored[0]?.sinceMs, stored[1]?.sinceMs], [100, 5, nowMs]);
  });

  it("are avoided for a while if only the probes have ended", () => {
    const avoided = (tasksOn: string, minutes: number) => {
      const infos = [afterReport([], tasksOn), aNode({ id: "b" })].map((node) =>
        nodeInfoOf(node, []),
      );
      return pathsToAvoid(infos, nowMs + minutes * 60_000).length;
    };
    assert.deepEqual([avoided("ab", 0), avoided("a", 14), avoided("a", 15)], [0, 1, 0]);
  });
});
