import type { MountInput } from "../../../src/gen/skep/Mount.ts";
import type { NodeInput } from "../../../src/gen/skep/Node.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../src/gen/skep/Task.ts";
import type { VolumeInput } from "../../../src/gen/skep/Volume.ts";
import { nodeInfoOf } from "../../../src/scheduler/node-info.ts";
import { placeTasks } from "../../../src/scheduler/place-tasks.ts";
import { SchedulingPass } from "../../../src/scheduler/scheduling-pass.ts";
import { Successors } from "../../../src/scheduler/successors.ts";
import { writePathHomes } from "../../../src/scheduler/volumes/write-homes.ts";
import {
  aHolder,
  aHost,
  aVolume,
  down,
  type State,
  stateWith,
  stateWithData,
} from "../../support/fakes/states.ts";
import { table } from "../../support/tables.ts";
import {
  aHolderOf,
  aHostWithPath,
  aMount,
  aMounter,
  aMove,
  aTaskOf,
  aVolumeNamed,
  drained,
  leaderContext,
  pending,
  stopped,
  usedBy,
} from "../platform/storage/manager/volumes/mounting-services.ts";

function placed([service, given, task]: [Service, State?, TaskInput?]): string {
  const view = stateWithData({ service: [service], volume: [aVolume(usedBy("db"))], ...given });
  const pass = new SchedulingPass(leaderContext.nowMs);
  Array.from(
    pass.addNodes([...view.all("node")].map((node) => nodeInfoOf(node, view.tasksOfNode(node.id)))),
  );
  const next = aTaskOf(service, { id: "next", specVersion: { index: 99 }, ...pending, ...task });
  return [...placeTasks(() => view, pass, new Successors(pass), [next])]
    .flatMap((step) => step ?? [])
    .flatMap(({ assignments, unplaced }) => [
      ...assignments.map(({ nodeId }) => nodeId),
      ...unplaced.map(({ claim, heldBy = "", explanation }) =>
        claim ? `claims ${claim.nodeId}${explanation}` : `${heldBy}: ${explanation}`,
      ),
    ])
    .join();
}

const after = (service: Service, task: TaskInput = stopped) => ({ task: [aTaskOf(service, task)] });
const [db, elsewhere] = [aMounter("db"), aMounter("db", ["data"], { on: 2 })];
const updated = aMounter("db", ["data"], { service: { previousSpec: {} } });
const withHome = (given: NodeInput) => ({ node: [aHolder(1, [{}], given), aHolder(2, [])] });
const withVolume = (given: VolumeInput) => ({ volume: [aVolume({ ...usedBy("db"), ...given })] });
const claiming = {
  nodeId: "node1",
  status: { state: "PENDING", reason: { kind: "claim" } },
} as const;
const port: TaskInput = { endpoint: { ports: [{ publishMode: "HOST", publishedPort: 80 }] } };
const stopsFirst: TaskInput = { ...port, desiredState: "READY" };
const logging = aMounter("db", ["data", "log:/log"]);

table("a task whose volume has a home", placed, {
  "goes there": [[db], "node1"],
  "goes there with a second volume": [
    [
      logging,
      {
        node: [aHolderOf(["log"])],
        volume: [aVolume(usedBy("db")), aVolumeNamed("log", usedBy("db"))],
      },
    ],
    "node1",
  ],
  "does not begin on a drained node": [
    [db, withHome(drained)],
    /^volume: .*not available.*skep volume move data NODE/,
  ],
  "says why the volume cannot leave it": [
    [db, { ...withHome(drained), ...withVolume({ obstacle: "no room" }) }],
    /; no room$/,
  ],
  "replaces a task on it": [[db, { ...withHome(drained), ...after(db) }], "node1"],
  "does not if the drain stops blocked tasks": [
    [
      db,
      {
        ...withHome({
          spec: {
            availability: "DRAIN",
            annotations: { labels: { "skep.drain": "stop-blocked" } },
          },
        }),
        ...after(db),
      },
    ],
    /not available/,
  ],
  "stays although the node no longer meets its constraint": [
    [elsewhere, after(elsewhere)],
    "node1",
  ],
  "obeys a new constraint": [[elsewhere, after(db)], /constraints not satisfied/],
  "obeys an old one if it ran elsewhere": [
    [elsewhere, after(elsewhere, { ...stopped, nodeId: "node2" })],
    /constraints not satisfied/,
  ],
  "claims its predecessor's port": [[updated, after(db, port), stopsFirst], "claims node1"],
  "claims no port of a task of its own version": [
    [updated, after(db, { ...port, specVersion: { index: 99 } }), stopsFirst],
    /port already in use/,
  ],
  "names a lost volume rather than a brief wait": [
    [
      logging,
      {
        volume: [
          aVolume({ ...usedBy("db"), transfer: { ...aMove, stage: "STAGE_FINAL" } }),
          aVolumeNamed("log", usedBy("db")),
        ],
      },
    ],
    /^volume: .*log/,
  ],
  "keeps its claim while the volume switches": [
    [db, withVolume({ transfer: { ...aMove, stage: "STAGE_FINAL" } }), claiming],
    "claims node1",
  ],
  "loses it when the node is down": [[db, withHome(down), claiming], /^volume: .*host1/],
  "waits for no reader that stops": [
    [db, after(aMounter("web", ["data:/data:ro"]), { desiredState: "SHUTDOWN" })],
    "node1",
  ],
  "waits after a handover": [
    [aMounter("db", ["/srv"], { service: { handover: { yielded: ["/srv"] } } })],
    /^handover: .* was handed over/,
  ],
});

const homeless = (task: TaskInput, given: State = {}) => ({
  ...withVolume({ home: null }),
  node: [aHolder(1, []), aHolder(2, [])],
  ...after(db, { nodeId: "node2", ...task }),
  ...given,
});
const failures = [..."abcde"].map((id) =>
  aTaskOf(db, {
    id,
    nodeId: "node2",
    status: { state: "FAILED", timestamp: { seconds: leaderContext.nowMs / 1000 } },
  }),
);

table("a task whose volume has no home yet", placed, {
  "prefers its last node": [[db, homeless(stopped)], "node2"],
  "leaves it after five failures": [
    [db, homeless({}, { task: failures }), { specVersion: { index: 1 } }],
    "node1",
  ],
  "leaves it when it is drained": [
    [db, homeless(stopped, { node: [aHolder(1, []), aHolder(2, [], drained)] }), stopsFirst],
    "node1",
  ],
  "keeps a node that it has": [[db, homeless(stopped), { nodeId: "node1" }], "node1"],
  "waits for a predecessor that stops first": [
    [updated, homeless(port), stopsFirst],
    "claims node2",
  ],
  "goes elsewhere if it starts first": [[updated, homeless(port), port], "node1"],
  "waits if two nodes have data": [
    [db, { ...withVolume({ home: null }), node: [aHolder(1), aHolder(2)] }],
    /^volume: /,
  ],
});

const released = { service: { isReleased: true } };
const binder = aMounter("db", ["/srv"], released);
const lacking = (n: number) => aHostWithPath(n, { kind: "PATH_MISSING" });
const onDrained = { node: [lacking(1), aHostWithPath(2, {}, drained)] };

table("a task with a bind mount", placed, {
  "goes to the only node with the path": [
    [binder, { node: [lacking(1), aHostWithPath(2)] }],
    "node2",
  ],
  "does not begin there during a drain": [[binder, onDrained], /^host-path: .*copy the path/],
  "replaces a task there": [
    [binder, { ...onDrained, ...after(binder, { ...stopped, nodeId: "node2" }) }],
    "node2",
  ],
  "waits if all nodes with the path are drained": [
    [binder, { node: [...onDrained.node, aHostWithPath(3, {}, drained)] }],
    /^host-path: /,
  ],
  "does not return to the node of a mere reader": [
    [
      binder,
      {
        node: [aHostWithPath(1), aHostWithPath(2)],
        ...after(aMounter("db", ["/srv:/data:ro"]), { ...stopped, nodeId: "node2" }),
      },
    ],
    "node1",
  ],
  "goes anywhere outside a release": [
    [
      aMounter("db", ["/srv"]),
      { node: [lacking(1), aHostWithPath(2)], ...after(binder, { ...stopped, nodeId: "node2" }) },
    ],
    "node1",
  ],
  "goes to its volume if the path is there too": [
    [aMounter("db", ["data", "/srv:/srv"], released)],
    "node1",
  ],
  "waits for the record of its volume": [
    [aMounter("db", ["data", "/srv:/srv"], released), { volume: [] }],
    "volume: ",
  ],
});

table(
  "the folders that were made for a service",
  (folders: { path: string; nodeId: string }[]) => {
    const service = aMounter("db", [{ ...aMount("/srv"), bind: { createMountpoint: true } }], {
      service: { isReleased: true, madeFolders: { folders } },
    });
    const tx = stateWith({ service: [service], node: [lacking(1), lacking(2)] });
    const before = tx.get("service", "db");
    writePathHomes(tx, aTaskOf(service), lacking(1));
    return tx.get("service", "db") === before
      ? "unchanged"
      : tx
          .get("service", "db")
          ?.madeFolders?.folders.map(({ nodeId, path }) => `${nodeId}:${path}`);
  },
  {
    "gain a new one": [[{ path: "/log", nodeId: "node1" }], ["node1:/log", "node1:/srv"]],
    "are not written twice": [[{ path: "/srv", nodeId: "node1" }], "unchanged"],
  },
);

const mounting = (volume: MountInput["volume"]) =>
  aMounter("db", [aMount("", volume)], { service: { previousSpec: {} } });
const withPlugin = [1, 2].map((n) =>
  aHost(n, { engine: { plugins: [{ type: "Volume", name: "ebs" }] } }),
);

table(
  "a successor that starts after its predecessor",
  (service: Service) =>
    placed([
      service,
      { node: withPlugin, volume: [], ...after(service, { nodeId: "node2" }) },
      { desiredState: "READY" },
    ]),
  {
    "stays on the node with a plugin's disk": [mounting({ driver: "ebs" }), "node2"],
    "stays there with a block device": [
      mounting({ driverOptions: { device: "/dev/sdb" } }),
      "node2",
    ],
    "may leave otherwise": [mounting({}), "node1"],
  },
);
