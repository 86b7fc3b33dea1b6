import assert from "node:assert/strict";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import { withOutdatedNodeChecks } from "../../../../../src/platform/problems/manager/outdated-nodes.ts";
import { aHost, down, stateWith } from "../../../../support/fakes/states.ts";
import { asyncTable, partOf } from "../../../../support/tables.ts";

const outdated = { engine: { engineVersion: "28.2.2+skep.0.7.0" } };

function managerWith(node: Node) {
  const view = stateWith({ node: [node] });
  return withOutdatedNodeChecks(
    { listProblems: async () => ({ problems: [] }), updateNode: async () => partOf({}) },
    { store: { view: () => view }, clock: { now: () => 0 } },
  );
}

asyncTable(
  "a manager adds to the leader's problems",
  async (node: Node) => (await managerWith(node).listProblems({})).problems.map(({ kind }) => kind),
  {
    "an outdated node that runs": [aHost(1, outdated), ["node-version"]],
    "no node that the leader reports as down": [aHost(1, outdated, down), []],
    "no supported node": [aHost(1), []],
  },
);

describe("an outdated worker", () => {
  const update = (node: Node, desiredRole: "MANAGER" | "WORKER") =>
    managerWith(node).updateNode({ nodeId: node.id, spec: { desiredRole } });

  it("cannot be promoted, unlike another, but can be changed", async () => {
    await assert.rejects(update(aHost(1, outdated), "MANAGER"), /node host1 has Skep 0\.7\.0/);
    await update(aHost(1), "MANAGER");
    await update(aHost(1, outdated), "WORKER");
  });
});
