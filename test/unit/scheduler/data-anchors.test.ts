import type { Node } from "../../../src/gen/skep/Node.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import type { Task, TaskInput } from "../../../src/gen/skep/Task.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import { handoverWaitOf } from "../../../src/scheduler/handover-wait.ts";
import { dataAnchorOf } from "../../../src/scheduler/volumes/path-anchor.ts";
import { writeHomes } from "../../../src/scheduler/volumes/write-homes.ts";
import {
  writeAssignment,
  writeClaim,
  writeExplanation,
} from "../../../src/scheduler/write-placement.ts";
import { aTask } from "../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aVolume,
  down,
  type State,
  stateWith,
  stateWithData,
} from "../../support/fakes/states.ts";
import { having, table } from "../../support/tables.ts";
import {
  aHolderOf,
  aHostWithPath,
  aMounter,
  aMove,
  anonymous,
  aTaskOf,
  aVolumeNamed,
  composed,
  drained,
  homeOn,
  pending,
  scaledTo,
  stopped,
  usedBy,
} from "../platform/storage/manager/volumes/mounting-services.ts";

type Given = [Service, State?, TaskInput?];

const used = usedBy("db");
const stateOf = ([service, given]: Given) =>
  stateWithData({ service: [service], volume: [aVolume(used)], ...given });
const nextOf = ([service, , task]: Given) => aTaskOf(service, { id: "next", ...pending, ...task });
const anchored = (given: Given) => dataAnchorOf(stateOf(given), nextOf(given));
const after = (service: Service, task: TaskInput) => ({ task: [aTaskOf(service, task)] });
const free = (preferred = "") => ({ kind: "free", preferred });
const [brief, atHome] = [
  { kind: "wait", explanation: "" },
  having({ kind: "home", pin: { nodeId: "node1" } }),
];
const [stopping, ready] = [{ desiredState: "SHUTDOWN" }, { desiredState: "READY" }] as const;
const apart = {
  spec: { replicated: { replicas: 2 }, task: { placement: { maxReplicasPerNode: 1 } } },
};
const [db, split, everywhere] = [
  aMounter("db"),
  aMounter("db", ["data"], apart),
  aMounter("agent", ["data"], { spec: { global: {} } }),
];
const [stateful, stateless] = [
  aMounter("shop_db", [""], composed),
  aMounter("shop_db", [], composed),
];
const switching = { volume: [aVolume({ transfer: { ...aMove, stage: "STAGE_FINAL" } })] };

table("a task with volumes", anchored, {
  "goes to their home": [[db], atHome],
  "is free without its service": [[db, { service: [] }], free()],
  "waits for their records": [[db, { volume: [] }], brief],
  "waits to be given its anonymous volume": [
    [stateful, { node: [aHolderOf([anonymous])], task: [nextOf([stateful])] }],
    brief,
  ],
  "prefers the node that may have written one": [
    [stateful, after(stateful, stopped)],
    free("node1"),
  ],
  "prefers none if it keeps no path": [[stateless, after(stateless, stopped)], free()],
  "says why two homes stay apart": [
    [
      aMounter("db", ["data", "log:/log"]),
      {
        volume: [
          aVolume(used),
          aVolumeNamed("log", { ...used, home: homeOn(2, ""), obstacle: "no room" }),
        ],
      },
    ],
    having({ kind: "wait", explanation: /: no room$/ }),
  ],
  "waits for a writer that stops": [[db, after(db, stopping)], brief],
  "waits for no writer of another volume": [
    [db, after(aMounter("web", ["log"]), stopping)],
    atHome,
  ],
  "is not prepared beside the last slot of a single replica": [
    [db, after(db, { ...stopping, slot: 2 }), ready],
    brief,
  ],
  "is prepared beside another replica": [
    [aMounter("db", ["data"], scaledTo(2)), after(db, { ...stopping, slot: 2 }), ready],
    atHome,
  ],
  "is prepared beside another service": [
    [db, after(aMounter("web"), { ...stopping, slot: 2 }), ready],
    atHome,
  ],
  "waits on a node whose copy is being replaced": [
    [everywhere, switching, { slot: 0, nodeId: "node2" }],
    brief,
  ],
  "does not on a third node": [[everywhere, switching, { slot: 0, nodeId: "node3" }], free()],
  "prefers the home of a split volume at first": [
    [split, { volume: [aVolume({ home: null }), aVolume({ id: "data@web" })] }],
    free("node1"),
  ],
  "does not once its slot has moved away": [
    [split, { task: [aTaskOf(split, { ...stopped, moving: true }), nextOf([split])] }],
    free(),
  ],
});

const released = { service: { isReleased: true } };
const [binder, mixed] = [
  aMounter("db", ["/srv"], released),
  aMounter("db", ["data", "/srv:/srv:ro"], released),
];
const onBoth = { node: [aHostWithPath(2), aHostWithPath(1)] };
const onSecond = { ...stopped, nodeId: "node2" };
const written = { ...onBoth, ...after(binder, onSecond) };
const lacking = (n: number) => aHostWithPath(n, { kind: "PATH_MISSING" });

table("a task with a host folder", anchored, {
  "prefers the lowest id": [
    [binder, { ...onBoth, task: [aTask({ nodeId: "node2" })] }],
    free("node1"),
  ],
  "prefers the node of another writer": [
    [binder, { ...onBoth, ...after(aMounter("web", ["/srv"]), onSecond) }],
    free("node2"),
  ],
  "returns to what it has written": [
    [binder, written],
    having({ kind: "path", pin: { nodeId: "node2" } }),
  ],
  "only prefers that if replicas must be apart": [
    [aMounter("db", ["/srv"], { ...released, ...apart }), written],
    free("node2"),
  ],
  "leaves that node when it is down": [
    [binder, { ...written, node: [aHostWithPath(1), aHostWithPath(2, {}, down)] }],
    free("node1"),
  ],
  "prefers the last node of its new volume": [
    [mixed, { ...onBoth, ...after(mixed, onSecond), volume: [aVolume({ ...used, home: null })] }],
    free("node2"),
  ],
  "follows no writer with Docker's meaning": [
    [
      mixed,
      {
        ...onBoth,
        service: [mixed, aMounter("web", ["/srv"])],
        volume: [aVolume({ ...used, home: null })],
      },
    ],
    free(),
  ],
  "says why its volume cannot come": [
    [
      mixed,
      {
        node: [lacking(1), aHostWithPath(2)],
        volume: [aVolume({ ...used, home: homeOn(1, ""), obstacle: "no room" })],
      },
    ],
    having({ kind: "wait", explanation: /only on .*host2: no room$/ }),
  ],
});

table(
  "an assignment is written",
  ([nodeId, ...given]: [string, ...Given]) => writeHomes(stateOf(given), nextOf(given), nodeId),
  {
    "for the home": [["node1", db], true],
    "for no other node": [["node2", db], false],
    "for no removed node": [["node9", split], false],
    "not while the volume switches": [["node1", db, switching], false],
    "for a node with the folder": [["node2", binder, { node: [...onBoth.node, lacking(3)] }], true],
    "for none without it": [["node3", binder, { node: [...onBoth.node, lacking(3)] }], false],
  },
);

const placement = { taskId: "task1", nodeId: "node1", generic: [] };
const now = toTimestamp(0);

table(
  "a task whose node has changed is placed again",
  ([service, node]: [Service, Node[]]) =>
    writeAssignment(stateOf([service, { node, ...after(service, pending) }]), placement, now, true)
      ?.id,
  {
    "if that was removed": [[stateless, []], "task1"],
    "if that is drained": [[stateless, [aHolder(1, [{}], drained)]], "task1"],
    "unless its volume is there": [[db, [aHolder(1, [{}], drained)]], undefined],
  },
);

table(
  "a claim that is made and then lost",
  (task: Task[]) => {
    const tx = stateWith({ task });
    writeClaim(tx, placement, now);
    writeExplanation(tx, { taskId: "task1", explanation: "no room" }, now);
    return tx.get("task", "task1");
  },
  {
    "leaves a replica without a node": [
      [aTask(pending)],
      having({ nodeId: "", status: { err: "no room" } }),
    ],
    "leaves a global task its node": [
      [aTask({ ...pending, slot: 0, nodeId: "node1" })],
      having({ nodeId: "node1", status: { err: "no room" } }),
    ],
    "changes no running task": [[aTask()], having({ status: { state: "RUNNING", err: "" } })],
    "creates no removed task": [[], undefined],
  },
);

const newWriter = aMounter("new", ["/srv"], {
  service: { handover: { awaitedServiceIds: ["db"] } },
});
const isDead = /in use by service db on node host1, which is down/;

table(
  "a task that takes over a folder",
  ([given, task]: [State, TaskInput?]) =>
    handoverWaitOf(
      stateWith({
        service: [newWriter],
        node: [aHost(1, {}, down)],
        ...after(binder, stopping),
        ...given,
      }),
      aTaskOf(newWriter, { ...pending, ...task }),
    ),
  {
    "waits for a writer on a node that is down": [[{}], isDead],
    "does so without a slot": [[{}, { slot: 0 }], isDead],
    "does not as a global task": [[{}, { slot: 0, nodeId: "node2" }], undefined],
    "does not under the same service name": [
      [{}, { serviceAnnotations: { name: "db" } }],
      undefined,
    ],
    "waits for a writer that stops, even as a global task": [
      [{ node: [aHost(1)] }, { slot: 0, nodeId: "node2" }],
      /which is stopping$/,
    ],
    "waits as a replica that has claimed a node": [[{}, { nodeId: "node2" }], isDead],
    "waits for no writer that has ended": [[after(binder, stopped)], undefined],
    "waits for no unassigned task": [[after(binder, { status: { state: "PENDING" } })], undefined],
    "waits for no service that keeps the folder": [[{ service: [newWriter, binder] }], undefined],
    "waits for one that is being removed": [
      [{ service: [newWriter, { ...binder, pendingDelete: true }] }],
      isDead,
    ],
    "waits for one that has yielded it": [
      [{ service: [newWriter, { ...binder, handover: { yielded: ["/srv"] } }] }],
      isDead,
    ],
    "is not held back over another folder": [
      [{ service: [{ ...newWriter, handover: { yielded: ["/log"], heldBackBy: "db" } }] }],
      undefined,
    ],
    "waits for no removed node": [[{ node: [] }], undefined],
    "waits for no writer of other data": [[after(db, stopping)], undefined],
    "names the service that holds it back": [
      [{ service: [{ ...newWriter, handover: { yielded: ["/srv"], heldBackBy: "db" } }] }],
      /written by service db, which is not in the files/,
    ],
  },
);
