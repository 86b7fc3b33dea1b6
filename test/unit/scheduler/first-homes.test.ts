import type { TaskInput } from "../../../src/gen/skep/Task.ts";
import { anchorOf, lastPlaced } from "../../../src/scheduler/volumes/anchor.ts";
import { aTask } from "../../support/fakes/builders.ts";
import {
  aHolder,
  aNamedService,
  aTaskSpecMounting,
  aVolume,
  type State,
  stateWith,
} from "../../support/fakes/states.ts";
import { table } from "../../support/tables.ts";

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
    lastPlaced(stateWith({ task: tasks.map((one) => aTask({ serviceId: "db", ...one })) }), waiting)
      ?.id,
  {
    "has had a node": [[{ id: "a" }, { id: "b", status: { state: "PENDING" } }], "a"],
    "goes by id among those of one instant": [[{ id: "b" }, { id: "c" }, { id: "a" }], "c"],
  },
);
