import type { PortConfigInput } from "../../../src/gen/skep/PortConfig.ts";
import type { ShortageInput } from "../../../src/gen/skep/Shortage.ts";
import type { Task, TaskInput } from "../../../src/gen/skep/Task.ts";
import type { TaskSpecInput } from "../../../src/gen/skep/TaskSpec.ts";
import type { TaskStatus } from "../../../src/gen/skep/TaskStatus.ts";
import { avoidanceOf } from "../../../src/scheduler/avoidance.ts";
import type { Cut } from "../../../src/scheduler/broken-paths.ts";
import { constraintsFilter } from "../../../src/scheduler/filters/constraints.ts";
import { featuresFilter } from "../../../src/scheduler/filters/features.ts";
import { hostPortsFilter, neededAddresses } from "../../../src/scheduler/filters/host-ports.ts";
import { pluginsFilter } from "../../../src/scheduler/filters/plugins.ts";
import {
  cpusFilter,
  genericFilter,
  memoryFilter,
} from "../../../src/scheduler/filters/resources.ts";
import {
  groupKeyOf,
  hostPortsOf,
  type NodeLoad,
  nodeInfoOf,
} from "../../../src/scheduler/node-info.ts";
import { needsScheduling, schedule } from "../../../src/scheduler/schedule.ts";
import { partitionBy } from "../../../src/scheduler/spread.ts";
import { aNode, aTask, aTaskSpec } from "../../support/fakes/builders.ts";
import { aHost, aTaskSpecMounting } from "../../support/fakes/states.ts";
import { having, partOf, table } from "../../support/tables.ts";
import { pending } from "../platform/storage/manager/volumes/mounting-services.ts";

const bound = { publishMode: "HOST", publishedPort: 80, hostIp: "10.0.0.1" } as const;
const publishing = (port: PortConfigInput) => aTask({ endpoint: { spec: { ports: [port] } } });

table("a replica needs the address", (port: PortConfigInput) => neededAddresses(publishing(port)), {
  "of a bound host-mode port": [bound, ["10.0.0.1"]],
  "of no ingress port": [{ ...bound, publishMode: "INGRESS" }, []],
  "of no unbound port": [{ publishMode: "HOST" }, []],
  "of no port on loopback, which all nodes have": [{ ...bound, hostIp: "127.0.0.1" }, []],
});

table(
  "before the allocation, a task needs",
  (port: PortConfigInput) => hostPortsOf(publishing(port)),
  {
    "the host-mode ports of its spec": [bound, ["10.0.0.1:80/tcp"]],
    "no ingress port": [{ ...bound, publishMode: "INGRESS" }, []],
  },
);

const filters = {
  featuresFilter,
  cpusFilter,
  memoryFilter,
  genericFilter,
  constraintsFilter,
  hostPortsFilter,
  pluginsFilter,
};

table(
  "the filters for a task",
  (spec: TaskSpecInput) =>
    Object.entries(filters).flatMap(([name, filter]) =>
      filter.appliesTo(aTask({ spec })) ? name : [],
    ),
  {
    "are none if it demands nothing": [{}, []],
    "check its log driver": [{ logDriver: { name: "gelf" } }, ["pluginsFilter"]],
    "do not if it has no logs": [{ logDriver: { name: "none" } }, []],
    "ignore the driver of a bind mount": [
      aTaskSpecMounting("/srv", { type: "BIND", volume: { driver: "nfs" } }),
      [],
    ],
  },
);

table(
  "a task with a volume plugin and no log driver",
  (name: string) =>
    pluginsFilter.check(aTask({ spec: aTaskSpecMounting("data", { volume: { driver: "nfs" } }) }))(
      nodeInfoOf(
        aHost(1, {
          engine: {
            plugins: [
              { type: "Volume", name },
              { type: "Log", name: "gelf" },
            ],
          },
        }),
        [],
      ),
    ),
  {
    "fits a node with the plugin": ["nfs", true],
    "fits no other": ["smb", false],
  },
);

table(
  "a node counts",
  (state: TaskStatus["state"]) => nodeInfoOf(aNode(), [aTask({ status: { state } })]),
  {
    "a running task, and no failure": [
      "RUNNING",
      having({ taskCount: 1, failureTimes: { size: 0 } }),
    ],
    "no task that still waits for it": ["PENDING", having({ taskCount: 0 })],
  },
);

table(
  "two tasks are placed alike",
  (serviceId: string) =>
    groupKeyOf(aTask({ serviceId })) === groupKeyOf(aTask({ id: "other", serviceId })),
  {
    "within a service": ["web", true],
    "not as standalone containers": ["", false],
  },
);

const avoidance = (shortages: ShortageInput[], cut?: Cut) =>
  avoidanceOf(nodeInfoOf(aHost(1, { pressure: { shortages } }), []), "", 0, cut);

table(
  "a node is avoided more",
  ([worse, better]: [Cut, Cut?]) =>
    avoidance([], worse) > avoidance([{ resource: "memory" }], better),
  {
    "for a broken path than for low memory": [["some"], true],
    "if it is cut off from most nodes than from some": [["most", "some"], true],
  },
);

const inZones = (zones: string[]) =>
  partitionBy(
    zones.map((zone) =>
      partOf<NodeLoad>({ id: zone, node: { description: { engine: { labels: { zone } } } } }),
    ),
    ["engine.labels.zone"],
  );

table("the branches of a spread", (zones: string[]) => inZones(zones).next().value, {
  "are sorted by label": [
    ["b", "c", "a"],
    having({ branches: ["a", "b", "c"].map((id) => ({ loads: [{ id }] })) }),
  ],
});

table(
  "the grouping of nodes pauses",
  (count: number) => [...inZones(Array(count).fill("a"))].length,
  { "after each thousand": [2_500, 2] },
);

table(
  "a node without memory is preferred",
  (resource: string) =>
    avoidance([{ resource: "memory", isUsedUp: true }]) < avoidance([{ resource, isUsedUp: true }]),
  {
    "to one with a failing disk": ["failing disk", true],
    "not to one with a full disk": ["disk", false],
  },
);

table(
  "a pending task needs a node",
  (desiredState: Task["desiredState"]) => needsScheduling(aTask({ ...pending, desiredState })),
  {
    "if it shall run": ["RUNNING", true],
    "not after it was stopped": ["SHUTDOWN", false],
  },
);

const single = { spec: aTaskSpec({ placement: { maxReplicasPerNode: 1 } }) };
const onPort = { endpoint: publishing(bound).endpoint };

table(
  "the only node takes",
  (tasks: TaskInput[]) =>
    schedule({
      nowMs: 0,
      nodes: [nodeInfoOf(aHost(1, { addresses: { ips: [bound.hostIp] } }), [aTask()])],
      tasks: tasks.map((task) => aTask({ ...pending, ...task })),
    }).assignments.map(({ taskId }) => taskId),
  {
    "a task although another service has reached its limit": [
      [
        { id: "a", ...single },
        { id: "b", serviceId: "db", ...single },
      ],
      ["b"],
    ],
    "a global task before a replica with the same port": [
      [
        { id: "a", ...onPort },
        { id: "b", serviceId: "agent", slot: 0, nodeId: "node1", ...onPort },
      ],
      ["b"],
    ],
  },
);
