import assert from "node:assert/strict";
import { sleep } from "../../../../src/base/clock.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { caHandlers } from "../../../../src/ca/issuing/ca-server.ts";
import { createKeyAndCsr } from "../../../../src/ca/x509/csr.ts";
import { createCaState } from "../../../../src/manager/ca/ca-state.ts";
import { leaveRaft } from "../../../../src/manager/membership/leave-raft.ts";
import type { RaftControl } from "../../../../src/manager/membership/raft-control.ts";
import { raftMembershipHandlers } from "../../../../src/manager/membership/raft-membership.ts";
import { RoleManager } from "../../../../src/manager/membership/role-manager.ts";
import { featureNames } from "../../../../src/model/features/features.ts";
import type { CallContext } from "../../../../src/rpc/call.ts";
import { CaFixture } from "../../../support/certificates/ca-fixtures.ts";
import { aCluster, aNode } from "../../../support/fakes/builders.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { inOrder, Steps, success } from "../../../support/fakes/faults.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { stateWith } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { partOf } from "../../../support/tables.ts";

const members = [1, 2, 3].map((n) => ({
  raftId: n,
  nodeId: `node${n}`,
  address: `10.77.0.${n}:2377`,
}));
const aManager = (id: string, desiredRole: "MANAGER" | "WORKER" = "MANAGER") =>
  aNode({ id, role: "MANAGER", spec: { desiredRole } });
const caller = partOf<CallContext>({ peer: { nodeId: "node2" }, remoteAddress: "10.77.0.2:1" });

/** The group of three, as its leader node1 sees it. */
function raftOf(steps: Steps, reachable = true): RaftControl {
  let leaderId = 1;
  return partOf({
    status: () => partOf({ raftId: 1, isLeader: leaderId === 1, leaderId, members, learners: [] }),
    reachable: () => reachable,
    onMembers: () => () => {},
    addMember: steps.step("add the member"),
    removeMember: steps.step("remove the member"),
    transferLeadership: steps.step("transfer the leadership", () => {
      leaderId = 3;
    }),
  });
}

function handlersOf(steps: Steps) {
  return raftMembershipHandlers({
    raft: () => raftOf(steps, false),
    store: { view: () => stateWith({ node: [aManager("node2")] }) },
    channels: { unary: steps.step("connect back") as never },
    random: seededRandom(1),
  });
}

inOrder(
  "the join of a manager that has lost its log",
  ["connect back", "remove the member", "add the member", success],
  (steps) => handlersOf(steps).join({ address: "10.77.0.2:2377" }, caller),
);

inOrder("the move of a manager", ["connect back", "add the member", success], (steps) =>
  handlersOf(steps).move({ address: "10.77.0.9:2377" }, caller),
);

inOrder("the response to a manager that leaves", ["remove the member", success], (steps) =>
  handlersOf(steps).leave({ nodeId: "node2" }, caller),
);

inOrder(
  "a leader that leaves",
  ["transfer the leadership", "ask for the removal", success],
  (steps) =>
    leaveRaft("node1", raftOf(steps), {
      channels: { unary: steps.step("ask for the removal") as never },
      clock: new FakeClock(),
    }),
);

it("a demoted manager stays a member until its history is copied", async () => {
  const { store, seed, clock } = createMemoryStore();
  seed("cluster", aCluster());
  seed("node", aManager("node1"), aManager("node2", "WORKER"), aManager("node3"));
  const steps = new Steps();
  const inheritHistory = () => sleep(clock, 5_000);
  const manager = new RoleManager({
    store,
    clock,
    raft: raftOf(steps),
    inheritHistory,
    log: silentLogger,
  });
  manager.start();
  await clock.run(4_999);
  assert.deepEqual([...steps.begun], []);
  await clock.run(1);
  assert.deepEqual([...steps.begun], ["remove the member"]);
  await manager.stop();
});

describe("a node's certificate", () => {
  const ca = new CaFixture(new FakeClock().now());
  const csr = Buffer.from(createKeyAndCsr().csrPem);
  const tokens = { "for a join": ca.workerToken, "for a renewal": "" };
  for (const [name, token] of Object.entries(tokens)) {
    inOrder(name, ["confirm the leadership", "sign", "write", success], (steps) => {
      const { store, seed, proposer, clock } = createMemoryStore();
      seed("cluster", ca.cluster());
      seed("node", aNode({ id: "node2" }));
      steps.patch("write", proposer, "propose");
      const readBarrier = steps.step("confirm the leadership");
      const state = createCaState({
        store,
        isLeader: () => true,
        leaderAddress: () => "",
        readBarrier,
      });
      const signer = { sign: steps.step("sign", () => ca.root.certificatePem) };
      return caHandlers({ state, signer, clock, random: seededRandom(1) }).issueNodeCertificate(
        partOf({ token, csr, availability: "ACTIVE", features: { names: [...featureNames] } }),
        caller,
      );
    });
  }
});
