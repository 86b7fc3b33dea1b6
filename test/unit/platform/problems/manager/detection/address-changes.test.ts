import assert from "node:assert/strict";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import {
  nodeProblems,
  noLeaderProblem,
} from "../../../../../../src/platform/problems/manager/detection/node-problems.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

const manager = (n: number, movedFrom?: string) =>
  aHost(n, movedFrom ? { movedFrom } : {}, {
    managerStatus: { reachability: "REACHABLE", addr: `10.0.0.${n}:2377` },
  });

table(
  "a manager without a leader",
  (address: string) => {
    const view = stateWith({ node: [manager(1), manager(2), manager(3)] });
    return noLeaderProblem(view, { nodeId: manager(1).id, address }).text;
  },
  {
    "names its new address": [
      "10.0.0.9:2377",
      /host1 has changed from 10.0.0.1 to 10.0.0.9\..*"skep swarm reconnect 10.0.0.9".*is left$/,
    ],
    "names a port that is not the default": ["[fd00::9]:2378", /reconnect \[fd00::9\]:2378"/],
    "names no address if it has not moved": ["10.0.0.1:2377", /each other\. Start the missing/],
  },
);

table(
  "a node that is down",
  (managers: Node[]) => {
    const down = aHost(5, {}, { status: { state: "DOWN" } });
    return nodeProblems(stateWith({ node: [...managers, down] }), down)[0]?.text;
  },
  {
    "is told the address of a manager if all have moved": [
      [manager(1, "10.0.0.8:2377"), manager(2, "10.0.0.9:2377")],
      /host1 has changed from 10.0.0.8 to 10.0.0.1\..*"skep swarm reconnect 10.0.0.1"/,
    ],
    "needs none if a manager has kept its address": [
      [manager(1, "10.0.0.8:2377"), manager(2)],
      /^node host5 is down$/,
    ],
  },
);

describe("the advice about addresses", () => {
  it("names an address that a manager without a leader has lost", () => {
    const self = { nodeId: manager(1).id, address: "10.0.0.1:2377", lost: ["10.0.0.1"] };
    const { text } = noLeaderProblem(stateWith({ node: [manager(1), manager(2)] }), self);
    assert.match(text, /host1 no longer has the address 10.0.0.1: run "skep system doctor"/);
  });
});
