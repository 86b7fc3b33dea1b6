import assert from "node:assert/strict";
import type { Node } from "../../../../src/gen/skep/Node.ts";
import { requireLeaderComponent } from "../../../../src/manager/common/not-leader.ts";
import { checkPromotion } from "../../../../src/manager/features/manager-role.ts";
import type { LogBroker } from "../../../../src/manager/logs/log-broker.ts";
import { logBrokerHandlers } from "../../../../src/manager/logs/log-server.ts";
import { planRoles } from "../../../../src/manager/membership/plan-roles.ts";
import { raftMembershipHandlers } from "../../../../src/manager/membership/raft-membership.ts";
import type { ExecRelay } from "../../../../src/platform/exec/manager/exec-relay.ts";
import { taskExecHandlers } from "../../../../src/platform/exec/manager/exec-server.ts";
import type { CallContext } from "../../../../src/rpc/call.ts";
import { aCluster, aNode } from "../../../support/fakes/builders.ts";
import { FakeRaft } from "../../../support/fakes/fake-raft.ts";
import { stateWith } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { partOf, refused, table } from "../../../support/tables.ts";

const caller = partOf<CallContext>({ peer: { nodeId: "node1" }, remoteAddress: "10.77.0.1:5000" });
const leaderAddress = () => "10.77.0.9:2377";
const redirect = { code: "NOT_LEADER", details: { leaderAddress: leaderAddress() } };

table("a part of the leader", (part: string | undefined) => requireLeaderComponent(part), {
  "is used once it runs": ["part", "part"],
  "refuses calls before": [undefined, refused(/not ready yet/)],
});

describe("the streams of a node", () => {
  const logs = (broker?: LogBroker) =>
    logBrokerHandlers({ active: () => broker, leaderAddress }).publishLogs(partOf({}), caller);
  const output = (execRelay?: ExecRelay) =>
    taskExecHandlers({
      active: () => execRelay && { execRelay, oneOffs: execRelay },
      leaderAddress,
    }).sendOutput(partOf({}), caller);

  it("reach the leader under the id in its certificate", async () => {
    const senders: string[] = [];
    const note = async (nodeId: string) => void senders.push(nodeId);
    await logs(partOf<LogBroker>({ publish: note }));
    await output(partOf<ExecRelay>({ output: note }));
    assert.deepEqual(senders, ["node1", "node1"]);
  });

  it("are redirected by a follower", async () => {
    await assert.rejects(logs(), redirect);
    await assert.rejects(output(), redirect);
  });
});

describe("a node that joins Raft", () => {
  const aLeader = () => {
    const raft = new FakeRaft(9, [{ raftId: 9, nodeId: "node9", address: leaderAddress() }]);
    raft.lead(9);
    return raft;
  };
  const join = (role: Node["role"], raft?: FakeRaft) =>
    raftMembershipHandlers({
      raft: () => raft,
      store: {
        view: () => stateWith({ node: [aNode({ role, spec: { desiredRole: "MANAGER" } })] }),
      },
      channels: { unary: () => Promise.reject(new Error("no answer")) },
      random: seededRandom(1),
    }).join({ address: "[::]:2377" }, caller);

  it("needs a manager whose Raft runs", () => assert.rejects(join("MANAGER"), /has no leader/));

  it("needs its promotion to be complete", () =>
    assert.rejects(join("WORKER", aLeader()), /promote it first/));

  it("must answer at its source address if it listens on all", () =>
    assert.rejects(join("MANAGER", aLeader()), /10\.77\.0\.1:2377: no answer/));
});

table(
  "a member that has left is recorded",
  (raftId: number) =>
    planRoles({
      nodes: [],
      members: [],
      membersBefore: [{ raftId, nodeId: "node1", address: "" }],
      removed: new Set([2]),
      learners: [],
      ownRaftId: 9,
      leaderId: 9,
      reachable: () => true,
    }),
  {
    "with its id": [1, [{ kind: "recordRemoved", raftId: 1, nodeId: "node1" }]],
    "only once": [2, []],
    "not without an id": [0, []],
  },
);

table(
  "the refusal to promote an old node",
  (hostname: string) =>
    checkPromotion(aCluster({ features: ["ipv6"] }), aNode({ description: { hostname } })),
  {
    "has its hostname": ["host1", refused(/node host1 cannot/)],
    "or else its id": ["", refused(/node node1 cannot/)],
  },
);
