import type { NodeInput } from "../../../src/gen/skep/Node.ts";
import type { TaskInput } from "../../../src/gen/skep/Task.ts";
import { SchedulingPass } from "../../../src/scheduler/scheduling-pass.ts";
import { anchorOf, lastPlaced } from "../../../src/scheduler/volumes/anchor.ts";
import { dataAnchorOf } from "../../../src/scheduler/volumes/path-anchor.ts";
import { placeWithVolumes } from "../../../src/scheduler/volumes/place-with-volumes.ts";
import { aTask } from "../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aNamedService,
  aTaskSpecMounting,
  aVolume,
  type State,
  stateWith,
} from "../../support/fakes/states.ts";
import { having, table } from "../../support/tables.ts";

const spec = aTaskSpecMounting("data");
const waiting = aTask({
  id: "new",
  serviceId: "db",
  spec,
  serviceAnnotations: { name: "db" },
  nodeId: "",
  status: { state: "PENDING" },
});
const users = [{ service: "db", slot: 1, isCurrent: true }];
const empty = (n: number) => aHolder(n, [{ isEmpty: true }]);

table(
  "the first task of a volume",
  (given: State) =>
    anchorOf(
      stateWith({
        service: [aNamedService("db", { task: spec })],
        volume: [aVolume({ home: null, users })],
        ...given,
      }),
      waiting,
    ),
  {
    "prefers the only empty copy": [{ node: [empty(1)] }, { kind: "free", preferred: "node1" }],
    "prefers none of two": [{ node: [empty(1), empty(2)] }, { kind: "free", preferred: "" }],
    "waits for a restore": [
      { volume: [aVolume({ home: null, users, transfer: { kind: "TRANSFER_RESTORE" } })] },
      { kind: "wait", explanation: "" },
    ],
  },
);

table(
  "the last task of a slot",
  (tasks: TaskInput[]) =>
    lastPlaced(
      stateWith({ task: tasks.map((task) => aTask({ serviceId: "db", ...task })) }),
      waiting,
    )?.id,
  {
    "has had a node": [[{ id: "a" }, { id: "b", status: { state: "PENDING" } }], "a"],
    "is never the task itself": [[{ id: "new" }], undefined],
    "goes by id among those of one instant": [[{ id: "b" }, { id: "c" }, { id: "a" }], "c"],
  },
);

table(
  "a new service whose replicas each use their node's copy",
  (slot: number) =>
    anchorOf(
      stateWith({
        node: [aHolder(1), aHolder(2, [])],
        service: [
          aNamedService("db", {
            task: { ...spec, placement: { maxReplicasPerNode: 1 } },
            replicated: { replicas: 2 },
          }),
        ],
        volume: [aVolume()],
      }),
      { ...waiting, slot },
    ),
  {
    "begins at the volume's home": [1, { kind: "free", preferred: "node1" }],
    "places further replicas anywhere": [2, { kind: "free", preferred: "" }],
  },
);

table(
  "the next task with a folder of the host",
  ({
    readOnly = false,
    last,
    node,
  }: {
    readOnly?: boolean;
    last?: TaskInput;
    node?: NodeInput;
  }) => {
    const task = aTaskSpecMounting("/srv/db", { type: "BIND", readOnly });
    const view = stateWith({
      node: [aHost(1, {}, node), aHost(2)],
      service: [aNamedService("db", { task }, { isReleased: true })],
      task: [
        aTask({
          serviceId: "db",
          spec: task,
          status: { state: "FAILED", runningAt: { seconds: 1 } },
          ...last,
        }),
      ],
    });
    return dataAnchorOf(view, { ...waiting, spec: task });
  },
  {
    "stays where the last one has written": [
      {},
      having({ kind: "path", pin: { nodeId: "node1" } }),
    ],
    "is free if it only reads": [{ readOnly: true }, having({ kind: "free" })],
    "is free if the last one never ran": [
      { last: { status: { state: "REJECTED" } } },
      having({ kind: "free" }),
    ],
    "leaves a drained node": [
      { node: { spec: { availability: "DRAIN" } } },
      having({ kind: "free" }),
    ],
  },
);

table(
  "a replica without data, while another waits",
  (given: { maxReplicasPerNode?: number; explanation?: string; earlier?: TaskInput[] }) => {
    const { maxReplicasPerNode = 1, explanation = "", earlier = [] } = given;
    const task = { ...spec, placement: { maxReplicasPerNode } };
    const view = stateWith({
      service: [aNamedService("db", { task, replicated: { replicas: 2 } })],
      task: earlier.map((fields) => aTask({ serviceId: "db", ...fields })),
    });
    const batch = [1, 2].map((slot) => ({ ...waiting, id: `slot${slot}`, slot }));
    const steps = placeWithVolumes(
      () => view,
      new SchedulingPass(0),
      batch,
      () => [{ assignments: [], unplaced: [] }],
      (_, { slot }) =>
        slot === 1 ? { kind: "free", preferred: "" } : { kind: "wait", explanation },
    );
    return [...steps].some((step) => step?.unplaced.some(({ taskId }) => taskId === "slot1"));
  },
  {
    "waits too, since it could take that one's node": [{}, true],
    "does not wait if both may share a node": [{ maxReplicasPerNode: 0 }, false],
    "does not wait for a fault to end": [{ explanation: "its node is down" }, false],
    "does not wait if it is a replacement": [{ earlier: [{ slot: 1 }] }, false],
    "does not wait for a replacement": [{ earlier: [{ slot: 2 }] }, false],
  },
);
