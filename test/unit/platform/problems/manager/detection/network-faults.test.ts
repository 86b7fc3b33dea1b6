import type { BrokenPathInput } from "../../../../../../src/gen/skep/BrokenPath.ts";
import type { ClusterInput } from "../../../../../../src/gen/skep/Cluster.ts";
import type { NetworkInput } from "../../../../../../src/gen/skep/Network.ts";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { Task } from "../../../../../../src/gen/skep/Task.ts";
import { controlPathProblems } from "../../../../../../src/platform/problems/manager/detection/control-path-problems.ts";
import {
  nodeProblems,
  noLeaderProblem,
} from "../../../../../../src/platform/problems/manager/detection/node-problems.ts";
import { pathProblems } from "../../../../../../src/platform/problems/manager/detection/path-problems.ts";
import {
  clearTrafficProblems,
  tunnelProblems,
} from "../../../../../../src/platform/problems/manager/detection/traffic-problems.ts";
import { aCluster, aNetwork, aTask } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { nowMs } from "./tasks.ts";

const says = (text: RegExp) => having([{ text }]);
const encrypted = { annotations: { labels: { "skep.encrypted": "true" } } };
const unreachable = aHost(1, {}, { status: { state: "DOWN", hostAnswers: true } });

table(
  "a node's problem with encryption",
  ([node, given]: [Node, ClusterInput?]) =>
    tunnelProblems(
      stateWith({ node: [node], cluster: [aCluster({ tunnelKeys: { trust: "/0" }, ...given })] }),
    ),
  {
    "is that it holds up new keys": [
      [unreachable, { removedRaftIds: [{ raftId: 2 }] }],
      says(/would cut node host1 off/),
    ],
    "is none while the keys are trusted": [[unreachable], []],
    "is none for the present version": [[aHost(1), { spec: encrypted }], []],
  },
);

table(
  "clear traffic over public addresses",
  ([labels, network]: [Record<string, string>, NetworkInput?]) =>
    clearTrafficProblems(
      stateWith({
        cluster: [aCluster({ spec: { annotations: { labels } } })],
        node: [1, 2].map((n) => aHost(n, { dataPathAddress: `203.0.113.${n}` })),
        network: [aNetwork(network)],
      }),
    ),
  {
    "is a problem, with both commands": [
      [{}],
      says(/network backend is not encrypted.*update --encrypted".*update --encrypted=false"/),
    ],
    "is none if it was chosen": [[{ "skep.encrypted": "false" }], []],
    "does not exist on a bridge": [[{}, { spec: { driver: { name: "bridge" } } }], []],
  },
);

table(
  "a node that is down while its host answers",
  ([path, ...tasks]: [BrokenPathInput, ...Task[]]) =>
    nodeProblems(
      stateWith({
        node: [unreachable, aHost(2, { dataPaths: { broken: [{ nodeId: "node1", ...path }] } })],
        task: tasks,
      }),
      unreachable,
    ),
  {
    "may be cut off from others": [[{}], says(/data path from .*host2 to its tasks is broken/)],
    "is not cut off by a low MTU": [[{ passesSmallPackets: true }], says(/its tasks run on/)],
    "is not cut off by another path": [[{ nodeId: "node3" }], says(/its tasks run on/)],
    "holds up its jobs": [
      [{}, aTask({ jobIteration: {}, desiredState: "COMPLETE" })],
      says(/To stop waiting for its jobs/),
    ],
  },
);

table(
  "the remedy for a detour to a manager",
  (addr: string) =>
    controlPathProblems(
      stateWith({
        node: [
          aHost(1, {}, { managerStatus: { addr: "10.0.0.1:2377" } }),
          aHost(
            2,
            { detours: { managers: ["10.0.0.1:2377"] } },
            { status: { state: "READY_NODE", addr } },
          ),
        ],
      }),
    ),
  {
    "names both addresses": ["10.0.0.2", says(/port 2377 from 10.0.0.2 to 10.0.0.1/)],
    "names a node whose address is unknown": ["", says(/from host2 to 10.0.0.1/)],
  },
);

table(
  "the port that a broken path needs",
  (isEncrypted: boolean) =>
    pathProblems(
      stateWith({
        node: [1, 2].map((n) =>
          aHost(n, {
            wireguardPort: 5000,
            dataPaths: { broken: [{ nodeId: `node${3 - n}`, isEncrypted }] },
          }),
        ),
      }),
      nowMs,
    ),
  {
    "is that of VXLAN": [false, says(/\(4789\/udp\): open VXLAN/)],
    "is that of WireGuard with encryption": [true, says(/\(5000\/udp\): open WireGuard/)],
  },
);

table(
  "the advice without a leader",
  (numbers: number[]) =>
    noLeaderProblem(
      stateWith({
        node: numbers.map((n) => aHost(n, {}, { managerStatus: { reachability: "REACHABLE" } })),
      }),
    ).text,
  {
    "is to examine the only manager": [[1], /skep system doctor/],
    "is to start a majority of several": [
      [1, 2, 3],
      /2 of the managers host1, host2, host3 must run/,
    ],
  },
);
