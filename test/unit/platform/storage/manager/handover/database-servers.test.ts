import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { updateConfigOf } from "../../../../../../src/model/defaults.ts";
import { checkDatabaseServers } from "../../../../../../src/platform/storage/manager/handover/databases.ts";
import { dataChangesOf } from "../../../../../../src/platform/storage/manager/handover/left-behind.ts";
import { fencedAnchorOf } from "../../../../../../src/scheduler/volumes/database-fence.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { having, refused, table } from "../../../../../support/tables.ts";
import type { Mounting } from "../volumes/mounting-services.ts";
import {
  aDeviceMount,
  aHostWithPath,
  aMount,
  aMounter,
  anEdit,
  aTaskOf,
  pending,
  scaledTo,
  withServiceLabels,
} from "../volumes/mounting-services.ts";

const db = (mount: string | MountInput, given: Mounting = {}, name = "shop_db") =>
  aMounter(name, [mount], { image: "redis:7", ...given });
const other = (mount: string | MountInput, given: Mounting = {}) => db(mount, given, "shop_other");
const share = aMount("v", { driverOptions: { type: "nfs", device: "files:/db" } });
const [two, global] = [scaledTo(2), { spec: { global: {} } }];
const apart = { spec: { ...two.spec, task: { placement: { maxReplicasPerNode: 1 } } } };
const overridden = (service: Service) =>
  withServiceLabels(service, { "skep.second-writer": "true" });
const [isRefused, isWarned] = [
  refused(/second database server/),
  having([/second database server/]),
];
const linked = [1, 2].map((n) => aHostWithPath(n, { location: "/real" }));

function check([after, before = []]: [Service[], Service[]?], isWholeStack = true): string[] {
  return checkDatabaseServers(
    stateWith({ service: before, node: linked }),
    { ...anEdit(before, after), isWholeStack },
    [],
  );
}

table("a deploy of database servers", (edit: [Service[], Service[]?]) => check(edit), {
  "is refused for replicas with one volume": [[[db("v", two)]], isRefused],
  "is refused for replicas with one folder": [[[db(aDeviceMount("/srv"), two)]], isRefused],
  "is refused for an autoscaler": [
    [[withServiceLabels(db("v"), { "skep.autoscale": "min=1,max=3,connections=10" })]],
    isRefused,
  ],
  "is refused for replicas on a share, however far apart": [[[db(share, apart)]], isRefused],
  "is refused for a global service on a share": [[[db(share, global)]], isRefused],
  "is refused for two names of one folder": [
    [[db(aDeviceMount("/real")), other("/srv/")]],
    isRefused,
  ],
  "is refused for related servers": [
    [[db("v"), other("v", { image: "valkey", args: ["--port", "1"] })]],
    isRefused,
  ],
  "passes for different servers": [[[db("v"), other("v", { image: "mongo" })]], []],
  "passes for a sentinel": [[[db("v"), other("v", { args: ["redis-server", "--sentinel"] })]], []],
  "passes with a volume for each slot": [[[db("v{{.Task.Slot}}", two)]], []],
  "passes with one replica for each node": [[[db("v", apart)]], []],
  "passes for a global service": [[[db("v", global)]], []],
  "passes with the label": [[[overridden(db("v", two))]], []],
  "is warned of a conflict that exists already": [[[db("v", two)], [db("v", two)]], isWarned],
});

table("a request of Swarm's commands", (edit: [Service[], Service[]?]) => check(edit, false), {
  "may not start two replicas on a new volume": [[[db("v", two)]], isRefused],
  "may not scale on a share": [[[db(share, two)], [db(share)]], isRefused],
  "may be the first half of a handover": [
    [[db("v"), other("v")]],
    having([/shop_other/, /shop_db/]),
  ],
});

const [second, stopping] = [{ slot: 2 }, { desiredState: "SHUTDOWN" } as const];
const waits = (explanation: string | RegExp) => having({ kind: "wait", explanation });
const isFree = having({ kind: "free" });

table(
  "a database task beside a server on node1",
  ([service, next, running, node]: [Service, TaskInput, TaskInput?, NodeInput?]) =>
    fencedAnchorOf(
      stateWith({
        service: [service],
        node: [aHostWithPath(1, {}, node), aHostWithPath(2)],
        task: [aTaskOf(service, running)],
      }),
      aTaskOf(service, { id: "next", ...pending, ...next }),
    ),
  {
    "takes another node for a local folder": [
      [db("/srv", two), second],
      having({ excluded: ["node1"] }),
    ],
    "asks for a node if none is left": [
      [db("/srv", { ...two, on: 1 }), second],
      waits(/: bring a node back, add one, or run fewer replicas$/),
    ],
    "waits for a share": [
      [db(share, two), second],
      waits(/share files:\/db is in use .* on node host1/),
    ],
    "does not start first": [[db(share), {}], waits(/second-writer=true/)],
    "waits until that has stopped": [[db(share), {}, stopping], waits("")],
    "may be prepared meanwhile": [[db(share), { desiredState: "READY" }, stopping], isFree],
    "waits for a node that is down": [
      [db(share), { desiredState: "READY" }, stopping, { status: { state: "DOWN" } }],
      waits(/may still be writing .* run "skep node rm --force host1"$/),
    ],
    "starts with the label": [[overridden(db(share, two)), second], isFree],
  },
);

table(
  "the successor of a server that shares its files with another replica",
  ([service, ...places]: [Service, TaskInput, TaskInput]) =>
    fencedAnchorOf(
      stateWith({
        service: [service],
        node: [aHostWithPath(1), aHostWithPath(2)],
        task: places.map((place, index) => aTaskOf(service, { id: `old${index}`, ...place })),
      }),
      aTaskOf(service, {
        id: "next",
        ...pending,
        desiredState: "READY",
        ...places[0],
      }),
    ),
  {
    "advises fewer replicas": [
      [db("/srv", { ...two, on: 1 }), { slot: 1 }, second],
      waits(/another replica on node host1 .* run "skep service scale shop_db=1"/),
    ],
    "advises a constraint for a global service": [
      [db(share, global), { slot: 0, nodeId: "node1" }, { slot: 0, nodeId: "node2" }],
      waits(/run "skep service update --constraint-add node.hostname==host2 shop_db"/),
    ],
  },
);

const startsFirst = db("/srv", { spec: { update: { order: "START_FIRST" } } });

table("the update order start-first", (service: Service) => updateConfigOf(service).order, {
  "does not apply to a database": [startsFirst, "STOP_FIRST"],
  "does with the label": [overridden(startsFirst), "START_FIRST"],
});

table(
  "another name for a service's storage",
  ([before, after]: [string | MountInput, string | MountInput]) =>
    dataChangesOf(
      stateWith({ service: [db(before)], node: linked }),
      anEdit([db(before)], [db(after)]),
    ).map(({ text }) => text),
  {
    "leaves nothing behind for a device": [["/srv", aDeviceMount("/srv")], []],
    "leaves nothing behind for a symlink": [["/real", "/srv"], []],
    "does if only the device changes": [
      [aDeviceMount("/a"), aDeviceMount("/b")],
      having([/gets folder \/b at \/data instead of folder \/a/]),
    ],
  },
);
