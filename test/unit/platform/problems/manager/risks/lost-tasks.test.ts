import { must } from "../../../../../../src/base/assert.ts";
import type { ImageRisk } from "../../../../../../src/gen/skep/ImageRisk.ts";
import type { Node, NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { Reachability } from "../../../../../../src/gen/skep/Reachability.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskSpec } from "../../../../../../src/gen/skep/TaskSpec.ts";
import {
  type Fate,
  simulateNodeLoss,
} from "../../../../../../src/platform/problems/manager/risks/lose-node.ts";
import { quorumRisk } from "../../../../../../src/platform/problems/manager/risks/node-risks.ts";
import { placementRemedy } from "../../../../../../src/platform/problems/manager/risks/placement-remedy.ts";
import {
  serviceRisks,
  soleHosts,
} from "../../../../../../src/platform/problems/manager/risks/service-risks.ts";
import { nodeInfoOf } from "../../../../../../src/scheduler/node-info.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aNamedService,
  aTaskSpecMounting,
  aVolume,
  down,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { nowMs } from "../detection/tasks.ts";
import { resultOf } from "./result-of.ts";

const [lost, spare] = [aHolder(1), aHolder(2, [])];
const viewOf = (given: State) =>
  stateWith({ node: [lost, spare], service: [aService()], task: [aTask()], ...given });
const serviceWith = (given: ServiceSpecInput) => ({
  service: [aService({ spec: aServiceSpec(given) })],
});
const using = (spec: TaskSpec) => ({ ...serviceWith({ task: spec }), task: [aTask({ spec })] });
const withData = using(aTaskSpecMounting("data"));
const users = [{ service: "web", slot: 1, isCurrent: true }];

table(
  "the fate of a lost node's task",
  (given: State) => {
    const view = viewOf(given);
    const node = must(view.get("node", lost.id), "the node");
    return [
      ...resultOf(
        simulateNodeLoss(
          view,
          node,
          [lost, spare].map((one) => nodeInfoOf(one, [])),
          nowMs,
        ),
      ).fates.values(),
    ].map(({ kind }) => kind);
  },
  {
    "is a replacement": [{}, ["replaced"]],
    "is its end in a global service": [serviceWith({ global: {} }), ["gone"]],
    "is its end without a restart": [
      using(aTaskSpec({ restart: { condition: "RESTART_NONE" } })),
      ["not-restarted"],
    ],
    "is a wait for its volume": [{ ...withData, volume: [aVolume({ users })] }, ["unplaced"]],
    "is none without a service": [{ service: [] }, []],
    "is none if the service is being removed": [
      { service: [aService({ pendingDelete: true })] },
      [],
    ],
    "is none if the service is stopped": [{ service: [aService({ stopped: true })] }, []],
    "is none if it shall stop": [
      { ...serviceWith({ global: {} }), task: [aTask({ desiredState: "SHUTDOWN" })] },
      [],
    ],
    "is none if it has ended": [
      { ...serviceWith({ global: {} }), task: [aTask({ status: { state: "FAILED" } })] },
      [],
    ],
  },
);

table(
  "the only host of a service with a second task",
  (given: TaskInput) =>
    resultOf(
      soleHosts(
        viewOf({ task: [aTask(), aTask({ id: "task2", slot: 2, nodeId: "node2", ...given })] }),
      ),
    ).get("service1"),
  {
    "is none if that runs elsewhere": [{}, undefined],
    "stays while that starts": [{ status: { state: "STARTING" } }, "node1"],
    "is the other while that stops": [{ desiredState: "SHUTDOWN" }, "node1"],
  },
);

function risksOf(given: State, fate: Fate, images: ImageRisk[] = []) {
  const view = viewOf(given);
  const fates = new Map([...view.all("task")].map((task) => [task, fate]));
  return resultOf(
    serviceRisks({
      view,
      node: lost,
      outcome: { fates, failoverMs: new Map(), others: [] },
      images,
      soleHostOf: new Map([["service1", "node1"]]),
    }),
  );
}

const advises = (remedy: RegExp) => having([{ risk: { remedy } }]);

table(
  "the pause of a service whose task is replaced",
  ([given, ...services]: [State, ...string[]]) =>
    risksOf(given, { kind: "replaced" }, [partOf<ImageRisk>({ services })]).pauses,
  {
    "is avoided by a second replica": [[{}], advises(/scale web=2/)],
    "lasts until the new task has started": [
      [{}],
      having([{ risk: { text: /pauses until .*: its only running task is here/ } }]),
    ],
    "is avoided by spreading its tasks": [
      [{ task: [aTask(), aTask({ id: "task2", slot: 2 })] }],
      having([{ risk: { text: /all its 2 tasks/, remedy: /service rebalance web/ } }]),
    ],
    "does not happen if it runs elsewhere too": [
      [{ service: [aNamedService("db")], task: [aTask({ serviceId: "db" })] }],
      [],
    ],
    "is avoided by the autoscaler's minimum": [
      [serviceWith({ annotations: { labels: { "skep.autoscale": "max=3,cpu=50%" } } })],
      advises(/min=2/),
    ],
    "is avoided by mending the other replicas": [
      [serviceWith({ replicated: { replicas: 2 } })],
      advises(/^fix its other tasks/),
    ],
    "loses the data on the host": [[withData], advises(/without the data on this host/)],
    "does not end without its image": [[{}, "web"], having([{ resumes: false }])],
    "ends without the image of another": [[{}, "db"], having([{ resumes: true }])],
  },
);

const held = (heldBy: "volume" | "handover") =>
  partOf<Fate>({ kind: "unplaced", why: { heldBy, explanation: "it waits" } });
const names = ["b", "c", "a"];

table(
  "the tasks that do not come back",
  ([given, fate = { kind: "not-restarted" }]: [State, Fate?]) => risksOf(given, fate).unplaced,
  {
    "are counted": [
      [{ task: [aTask(), aTask({ id: "task2", slot: 2 })] }],
      having([{ risk: { text: /lacks 2 tasks/, remedy: /--restart-condition any/ } }]),
    ],
    "are sorted by service": [
      [
        {
          service: names.map((name) => aNamedService(name)),
          task: names.map((serviceId, at) => aTask({ id: `t${at}`, serviceId })),
        },
      ],
      having(["a", "b", "c"].map((service) => ({ service }))),
    ],
    "need another run of their job": [
      [serviceWith({ replicatedJob: {} })],
      advises(/start the job again/),
    ],
    "name the volume of the lost node": [
      [{ ...withData, volume: [aVolume({ users })] }, held("volume")],
      having([{ risk: { text: /lacks 1 task: it waits for volume data$/ } }]),
    ],
    "wait for a volume that is elsewhere": [
      [{ ...withData, volume: [aVolume({ users, home: { nodeId: "node2" } })] }, held("volume")],
      advises(/^wait until its data/),
    ],
    "wait for a handover": [
      [{ ...withData, volume: [aVolume({ users })] }, held("handover")],
      advises(/^wait until its data/),
    ],
  },
);

const drained = { spec: { availability: "DRAIN" } } as const;

table(
  "the way to make room for a task",
  ([constraints, given]: [string[], NodeInput?]) =>
    placementRemedy(
      viewOf({}),
      aService(),
      aTask({ nodeId: "", spec: aTaskSpec({ placement: { constraints } }) }),
      [nodeInfoOf(aHost(2, {}, given), [])],
    ),
  {
    "is to activate a node": [[[], drained], /--availability active host2/],
    "is any new host if the other is down": [[[], down], /^add a host with "[^"]+"$/],
    "does not change a label that the node has": [
      [["node.labels.a==b"], { spec: { annotations: { labels: { a: "c" } } } }],
      /--constraint-rm/,
    ],
    "is a new host if that would not fit": [
      [["node.labels.a==b"], drained],
      /^add a host that meets its constraints/,
    ],
    "is the label that a node lacks": [
      [["node.role==worker", "node.labels.a==b"]],
      /update --label-add a=b host2/,
    ],
    "is to drop another constraint": [
      [["node.role==manager"]],
      /--constraint-rm '?node.role==manager/,
    ],
  },
);

const manager = (n: number, reachability: Reachability = "REACHABLE") =>
  aHost(n, {}, { managerStatus: { reachability } });

table(
  "the way to a quorum that outlives a manager",
  (others: Node[]) =>
    quorumRisk(stateWith({ node: [manager(1), ...others] }), manager(1))?.risk?.remedy,
  {
    "promotes active workers first, by name": [
      [aHost(2, {}, drained), aHost(3, { hostname: "z" }), aHost(4)],
      'run "skep node promote host4 z"',
    ],
    "prefers a worker with the managers' version": [
      [manager(2), aHost(3, { features: ["routes"] }), aHost(4)],
      'run "skep node promote host4"',
    ],
    "upgrades an older worker first": [
      [manager(2), aHost(3, { features: ["routes"] })],
      'run "skep node upgrade", then "skep node promote host3"',
    ],
    "promotes no worker that is down": [
      [manager(2), aHost(3, {}, down)],
      'run "skep node add ssh://HOST1", then "skep node promote HOST1"',
    ],
    "only demotes if three are left": [
      [manager(2), manager(3), manager(4, "UNREACHABLE")],
      'bring back host4, or run "skep node demote host4"',
    ],
  },
);

table(
  "the loss of a manager",
  ([own, ...others]: [Node, ...Node[]]) =>
    quorumRisk(stateWith({ node: [own, ...others] }), own)?.risk?.text,
  {
    "stops a swarm with one": [[manager(1)], /its only manager/],
    "costs the quorum of two": [[manager(1), manager(2)], /1 of 2 managers left and 2 needed/],
    "leaves the quorum of three": [[manager(1), manager(2), manager(3)], undefined],
    "changes nothing if it is unreachable": [
      [manager(1, "UNREACHABLE"), manager(2), manager(3)],
      undefined,
    ],
  },
);

table("a service that loses its only task", (fate: Fate) => risksOf({}, fate), {
  "lacks none after a replacement": [{ kind: "replaced" }, having({ unplaced: [] })],
  "stays down without a restart": [
    { kind: "not-restarted" },
    having({ pauses: [{ risk: { text: /stays down/, remedy: /--restart-condition/ } }] }),
  ],
  "needs a host if no node fits": [
    partOf<Fate>({ kind: "unplaced", successor: aTask(), why: {} }),
    having({ unplaced: advises(/^add a host/) }),
  ],
  "needs a share if a path holds it": [
    partOf<Fate>({ kind: "unplaced", why: { heldBy: "host-path" } }),
    having({ unplaced: advises(/on a share/) }),
  ],
});
