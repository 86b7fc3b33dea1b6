import { changeNode } from "../../../../src/manager/common/change-node.ts";
import { electionRecorder } from "../../../../src/manager/membership/election-recorder.ts";
import { leaderAddressOf } from "../../../../src/manager/membership/raft-control.ts";
import { newRaftId } from "../../../../src/manager/membership/raft-membership.ts";
import {
  effectiveRole,
  formerRaftIds,
  recordRemoved,
  refusalOf,
} from "../../../../src/manager/membership/removed-members.ts";
import { aCluster, aNode } from "../../../support/fakes/builders.ts";
import { aHost, type State, stateWith } from "../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../support/tables.ts";
import { decided } from "../reconciler-steps.ts";

const members = [1, 2].map((raftId) => ({ raftId, nodeId: `node${raftId}`, address: "" }));

table(
  "frequent elections",
  ([leaders, given]: [number[], State]) => {
    const lostTerms = leaders.map((raftId, term) => ({ raftId, term, ageMs: 0 }));
    return decided(
      electionRecorder({ status: () => partOf({ members, lostTerms }) }),
      "",
      given,
      1e9,
    ).cluster()?.frequentElections;
  },
  {
    "name the nodes that are still members": [
      [[2, 1, 7], {}],
      having({ elections: [{ nodeId: "node2" }, { nodeId: "node1" }, { nodeId: "" }] }),
    ],
    "begin at three": [[[1, 2], {}], undefined],
    "are forgotten after a calm time": [
      [[], { cluster: [aCluster({ frequentElections: { elections: [{ term: 1 }] } })] }],
      undefined,
    ],
    "are not recorded before the cluster exists": [[[1, 2, 1], { cluster: [] }], undefined],
  },
);

table(
  "a new Raft id",
  (draws: number[]) => {
    const left = [...draws];
    return newRaftId(
      new Set([5]),
      partOf({ bytes: () => Buffer.from([0, 0, 0, 0, 0, left.shift() ?? 9]) }),
    );
  },
  { "is never zero": [[0, 7], 7], "is never used again": [[5, 7], 7] },
);

const removed = (nodeId: string, raftId = 3) =>
  stateWith({ node: [aHost(3)], cluster: [aCluster({ removedRaftIds: [{ nodeId, raftId }] })] });

table(
  "a worker with a manager's certificate",
  (nodeId: string) =>
    effectiveRole(removed(nodeId), members, partOf({ nodeId: "node3", role: "manager" }), () => 0),
  {
    "loses its rights when it leaves Raft": ["node3", "worker"],
    "keeps them when another leaves": ["node4", "manager"],
  },
);

table(
  "the former Raft ids of a node",
  (raftId: number) => formerRaftIds(removed("node3", raftId).cluster(), "node3"),
  { "are those on record": [3, [3]], "omit an unknown one": [0, []] },
);

table(
  "a removed member is recorded again",
  (dropped: boolean) => {
    const tx = removed("node3");
    recordRemoved(tx, [{ nodeId: "node3", raftId: 3, dropped }]);
    return tx.cluster()?.removedRaftIds.length;
  },
  { "when it is left behind": [true, 2], "not otherwise": [false, 1] },
);

table(
  "a further removal is recorded",
  ([nodeId, raftId]: [string, number]) => {
    const tx = removed("node3");
    const before = tx.cluster();
    recordRemoved(tx, [{ nodeId, raftId, dropped: false }]);
    return tx.cluster() !== before;
  },
  {
    "for another Raft id of the node": [["node3", 4], true],
    "for another node without a known id": [["node4", 0], true],
    "not for the same node without one": [["node3", 0], false],
  },
);

table(
  "a node with a valid certificate",
  (nodeId: string) =>
    refusalOf(
      stateWith({ cluster: [aCluster({ blacklistedCertificates: [{ nodeId: "gone" }] })] }),
      partOf({ nodeId }),
    ),
  {
    "is refused after its removal": ["gone", /was removed from the cluster/],
    "may connect otherwise": ["node1", undefined],
  },
);

table(
  "the leader's address",
  (leaderId: number) =>
    leaderAddressOf(
      partOf({
        status: () =>
          partOf({
            leaderId,
            members: members.map((member) => ({ ...member, address: `${member.nodeId}:2377` })),
          }),
      }),
    ),
  {
    "is that of its member": [2, "node2:2377"],
    "is unknown during an election": [0, undefined],
  },
);

table(
  "nothing is written",
  (id: string) => {
    const tx = stateWith({ node: [aNode()] });
    const before = tx.get("node", id);
    changeNode(tx, id, (node) => ({ ...node }));
    return tx.get("node", id) === before;
  },
  {
    "for a node that stays the same": ["node1", true],
    "for one that is gone": ["gone", true],
  },
);
