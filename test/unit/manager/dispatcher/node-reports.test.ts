import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { BrokenPathInput } from "../../../../src/gen/skep/BrokenPath.ts";
import type { NetworkInput } from "../../../../src/gen/skep/Network.ts";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { NodeDescriptionInput } from "../../../../src/gen/skep/NodeDescription.ts";
import type { NodeStatus } from "../../../../src/gen/skep/NodeStatus.ts";
import type { TaskStatusInput } from "../../../../src/gen/skep/TaskStatus.ts";
import {
  boundedStatus,
  checkDescription,
} from "../../../../src/manager/dispatcher/check-description.ts";
import {
  afterLeaderChange,
  afterMissedHeartbeats,
  afterRegistration,
  leaveMessage,
  withHostAnswers,
} from "../../../../src/manager/dispatcher/node-states.ts";
import { withRecordedPaths } from "../../../../src/manager/dispatcher/path-reports.ts";
import { applyPreflightStatus } from "../../../../src/manager/dispatcher/preflight-index.ts";
import { StatusIntake } from "../../../../src/manager/dispatcher/status-intake.ts";
import { aNetwork, aNode, aTask } from "../../../support/fakes/builders.ts";
import { createBareStore } from "../../../support/fakes/memory-proposer.ts";
import { aHost, down, stateWith } from "../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../support/tables.ts";
import { reconnecting } from "../../platform/storage/manager/volumes/mounting-services.ts";

const path = { nodeId: "node2", isEncrypted: false, sinceMs: 1 };
const on = (networkId: string) => ({ attachments: [{ networkId }] });
const remembered = having({ broken: [], unprobed: [{ ...path, sinceMs: 9 }] });

table(
  "a broken path that is no longer reported",
  ([peer, network = {}, broken = []]: [NodeInput, NetworkInput?, BrokenPathInput[]?]) => {
    const node = aHost(1, { dataPaths: { broken: [path] } }, on("network1"));
    const view = stateWith({ node: [node, aHost(2, {}, peer)], network: [aNetwork(network)] });
    return withRecordedPaths(
      { view, nowMs: 9 },
      node,
      must(aHost(1, { dataPaths: { broken } }).description, "the report"),
    ).dataPaths;
  },
  {
    "has healed if the nodes share a network": [[on("network1")], having({ unprobed: [] })],
    "is unprobed if they share none": [[on("other"), { id: "other" }], remembered],
    "is unprobed if that network is gone": [[on("network1"), { id: "other" }], remembered],
    "is unprobed if it is a bridge": [
      [on("network1"), { spec: { driver: { name: "bridge" } } }],
      remembered,
    ],
    "is unprobed if it uses the tunnel": [
      [on("network1"), { spec: { driver: { options: { encrypted: "" } } } }],
      remembered,
    ],
    "is forgotten if the peer is down": [[down], having({ unprobed: [] })],
    "is forgotten if the peer was removed": [[{ id: "node3" }], having({ unprobed: [] })],
    "does not pass its age to the encrypted path": [
      [{}, {}, [{ ...path, isEncrypted: true }]],
      having({ broken: [{ sinceMs: 9 }] }),
    ],
  },
);

table(
  "the address of a node with a session",
  ([addr, given]: [string, NodeInput]) => afterRegistration(aNode(given), addr, 0).status?.addr,
  {
    "is where it connects from": [
      ["10.0.0.2", { managerStatus: { addr: "10.0.0.1:2377" } }],
      "10.0.0.2",
    ],
    "is the advertised one instead of loopback": [
      ["127.0.0.1", { managerStatus: { addr: "10.0.0.1:2377" } }],
      "10.0.0.1",
    ],
    "is loopback if none is advertised": [["127.0.0.1", {}], "127.0.0.1"],
  },
);

table(
  "that a host answers",
  (given: NodeInput) => withHostAnswers(aNode(given), true).status?.hostAnswers,
  { "is noted if its node is down": [down, true], "is not noted otherwise": [{}, undefined] },
);

table(
  "after a change of leader",
  (state: NodeStatus["state"]) => afterLeaderChange(aNode({ status: { state } })).status?.state,
  {
    "a ready node is unknown": ["READY_NODE", "UNKNOWN"],
    "a disconnected node is unknown": ["DISCONNECTED", "UNKNOWN"],
    "one that is down stays so": ["DOWN", "DOWN"],
  },
);

table(
  "a description",
  (given: NodeDescriptionInput) => checkDescription("node1", aHost(1, given).description),
  {
    "may have the last port": [{ wireguardPort: 65_535 }, accepted],
    "may have none beyond it": [{ wireguardPort: 65_536 }, refused(/WireGuard port/)],
    "may not have countless addresses": [
      { addresses: { ips: Array(2000).fill("10.0.0.1") } },
      refused(/addresses must be at most/),
    ],
  },
);

const aStatus = (status: TaskStatusInput) => must(aTask({ status }).status, "the status");

table("a reported status", (given: TaskStatusInput) => boundedStatus(aStatus(given)), {
  "has its message cut": [{ message: "x".repeat(20_000) }, having({ message: /^x{16384}…$/ })],
  "cannot call a subnet full": [
    { reason: { kind: "k", fullSubnets: ["10.0.1.0/24"] } },
    having({ reason: { kind: "k", fullSubnets: [] } }),
  ],
});

table(
  "the report on a trial",
  ([status, pull = ""]: [TaskStatusInput, string?]) => {
    const task = aTask({
      status: { state: "PENDING", message: "before" },
      trial: { id: "t", nodeId: "node1", pull },
    });
    return applyPreflightStatus(
      task,
      { trialId: "t", nodeId: "node1", status: aStatus(status) },
      { managerId: "m", nowMs: 0 },
    );
  },
  {
    "shows a pull": [
      [{ state: "PREPARING", err: "half", reason: { kind: "pulling" } }],
      having({ trial: { pull: "pulling" }, status: { state: "PENDING", message: "half" } }),
    ],
    "shows its end": [
      [{ state: "PREPARING" }, "pulling"],
      having({ trial: { pull: "" }, status: { message: "waiting for its place" } }),
    ],
    "shows no other wait": [[{ state: "PREPARING", reason: { kind: "other" } }], undefined],
    "passes it when the copy is ready": [
      [{ state: "READY" }],
      having({ trial: { passed: true }, status: { message: "before" } }),
    ],
    "frees it when the node shuts down": [
      [{ state: "SHUTDOWN" }],
      having({ trial: { nodeId: "" }, status: { state: "PENDING" } }),
    ],
    "rejects the task with its copy": [
      [{ state: "FAILED" }],
      having({ status: { state: "REJECTED" } }),
    ],
  },
);

describe("an unreachable task", () => {
  const rows = [
    ["is confirmed by its node", "node1", "RUNNING", true],
    ["is not confirmed by another", "node2", "RUNNING", false],
    ["is not confirmed by an earlier state", "node1", "STARTING", false],
  ] as const;
  for (const [name, nodeId, state, want] of rows)
    it(name, async () => {
      const { store, seed, clock } = createBareStore();
      seed("task", aTask({ desiredState: "SHUTDOWN", unreachable: {} }));
      const intake = new StatusIntake({ store, clock, nodeId: "m", log: silentLogger });
      await Promise.all([
        intake.submit(nodeId, [{ taskId: "task1", status: aStatus({ state }) }]),
        clock.run(50),
      ]);
      assert.equal(store.view().get("task", "task1")?.unreachable?.isReported, want);
    });
});

const shuttingDown = { description: { shuttingDown: true } };

table(
  "a new session is a return",
  (given: NodeInput) => afterRegistration(aNode(given), "10.0.0.2", 9).status?.returnedAtMs,
  {
    "if the node was down": [down, 9],
    "not if it was up": [{}, undefined],
  },
);

table(
  "a node that closes its session",
  ([given, leftSwarm]: [NodeInput, boolean]) => leaveMessage(aNode(given), leftSwarm),
  {
    "has left": [[{}, false], /has left/],
    "was shut down if it said so": [[shuttingDown, false], /shut down/],
    "has left if it shut down in order to leave": [[shuttingDown, true], /has left/],
  },
);

table(
  "a node without heartbeats",
  ([given, answers]: [NodeInput, boolean]) => afterMissedHeartbeats(aNode(given), answers).status,
  {
    "is down": [
      [{}, false],
      having({ state: "DOWN", message: "heartbeat failure", hostAnswers: undefined }),
    ],
    "may have a host that still serves": [[{}, true], having({ hostAnswers: true })],
    "has none after a shutdown": [[shuttingDown, true], having({ hostAnswers: undefined })],
    "may never have reached this leader": [
      [reconnecting, false],
      having({ message: /"unknown" state/ }),
    ],
  },
);

table(
  "a trial of a task with a claim",
  ([trialId, nodeId]: [string, string]) =>
    applyPreflightStatus(
      aTask({
        status: { state: "PENDING", reason: { kind: "claim" } },
        trial: { id: "t", nodeId: "node1", pull: "pulling" },
      }),
      { trialId, nodeId, status: aStatus({ state: "READY" }) },
      { managerId: "m", nowMs: 0 },
    )?.status,
  {
    "shows the claim again after a pull": [
      ["t", "node1"],
      having({ message: /task that it replaces/, reason: { kind: "claim" } }),
    ],
    "ignores reports on an earlier one": [["old", "node1"], undefined],
    "ignores other nodes": [["t", "node2"], undefined],
  },
);
