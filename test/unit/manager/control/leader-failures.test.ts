import assert from "node:assert/strict";
import { ClusterError } from "../../../../src/base/errors.ts";
import {
  type ControlApiDeps,
  createControlApi,
} from "../../../../src/manager/control/control-api.ts";
import { controlHandlers } from "../../../../src/manager/control/control-server.ts";
import { dispatcherHandlers } from "../../../../src/manager/dispatcher/dispatcher-server.ts";
import type { RaftControl } from "../../../../src/manager/membership/raft-control.ts";
import { raftMembershipHandlers } from "../../../../src/manager/membership/raft-membership.ts";
import { aNode } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { stateWith } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { partOf } from "../../../support/tables.ts";

describe("a call that fails as unavailable", () => {
  const fail = () => Promise.reject(new ClusterError("UNAVAILABLE", "busy"));
  const rows: Record<string, [Partial<ControlApiDeps>, RegExp]> = {
    "keeps its error on the leader": [{ local: () => partOf({ listNodes: fail }) }, /busy/],
    "keeps it on a follower that knows the leader": [
      { leaderAddress: () => "leader:2377" },
      /busy/,
    ],
    "says so if there is no leader": [{}, /does not have a leader/],
  };
  for (const [name, [given, want]] of Object.entries(rows))
    it(name, async () => {
      const { store, clock } = createMemoryStore();
      const api = createControlApi({
        store,
        clock,
        random: seededRandom(1),
        channels: { unary: fail },
        local: () => undefined,
        leaderAddress: () => undefined,
        ...given,
      });
      await Promise.all([assert.rejects(api.listNodes({}), want), clock.run(30_000)]);
    });
});

const leaderAddress = () => "leader:2377";
const redirect = { code: "NOT_LEADER", details: { leaderAddress: leaderAddress() } };
const caller = { peer: { nodeId: "node1" } };
const raftOf = (isLeader: boolean) => () =>
  partOf<RaftControl>({
    status: () =>
      partOf({ isLeader, leaderId: 2, members: [{ raftId: 2, address: leaderAddress() }] }),
  });

describe("a follower names the leader", () => {
  it("to a caller of the control service", () =>
    assert.rejects(
      controlHandlers(partOf({ local: () => undefined, leaderAddress })).listNodes(
        { filters: null },
        partOf(caller),
      ),
      redirect,
    ));

  it("to a node", () =>
    assert.rejects(
      dispatcherHandlers(
        { active: () => undefined, leaderAddress },
        partOf({}),
        async () => {},
      ).ackAssignments(partOf({}), partOf(caller)),
      redirect,
    ));

  it("to a manager that joins", () =>
    assert.rejects(
      raftMembershipHandlers(partOf({ raft: raftOf(false) })).join(
        { address: "new:2377" },
        partOf(caller),
      ),
      redirect,
    ));
});

describe("the leader keeps out of Raft", () => {
  const rows = [
    ["a manager that is being demoted", "WORKER", /promote it first/],
    [
      "one that it cannot reach at the advertised address",
      "MANAGER",
      /address: new:2377: no route/,
    ],
  ] as const;
  for (const [name, desiredRole, want] of rows)
    it(name, () => {
      const view = () => stateWith({ node: [aNode({ role: "MANAGER", spec: { desiredRole } })] });
      const handlers = raftMembershipHandlers({
        raft: raftOf(true),
        store: { view },
        channels: { unary: () => Promise.reject(new Error("no route")) },
        random: seededRandom(1),
      });
      return assert.rejects(handlers.join({ address: "new:2377" }, partOf(caller)), want);
    });
});
