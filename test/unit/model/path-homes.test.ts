import type { MadeFolderInput } from "../../../src/gen/skep/MadeFolder.ts";
import type { MountInput } from "../../../src/gen/skep/Mount.ts";
import type { PathAnswerInput } from "../../../src/gen/skep/PathAnswer.ts";
import type { Service, ServiceInput } from "../../../src/gen/skep/Service.ts";
import { failoverMountsOf } from "../../../src/model/host-paths/failover-mounts.ts";
import { pathConstraintOf } from "../../../src/model/host-paths/path-constraint.ts";
import { planPathHomes } from "../../../src/platform/storage/manager/volumes/plan-path-homes.ts";
import { pinnedReplicaWarnings } from "../../../src/platform/storage/manager/volumes/replica-warnings.ts";
import type { State } from "../../support/fakes/states.ts";
import { aHolder, stateWith } from "../../support/fakes/states.ts";
import { having, table } from "../../support/tables.ts";
import type { Mounting } from "../platform/storage/manager/volumes/mounting-services.ts";
import {
  aDeviceMount,
  aHostWithPath,
  aMount,
  aMounter,
  aTaskOf,
  scaledTo,
  withServiceLabels,
} from "../platform/storage/manager/volumes/mounting-services.ts";

const answers: Record<string, PathAnswerInput> = {
  files: {},
  dotfiles: { hasOnlyHiddenFiles: true },
  empty: { isEmpty: true },
  none: { kind: "PATH_MISSING" },
  share: { kind: "PATH_SHARED" },
  special: { kind: "PATH_SYSTEM" },
  silent: { path: "/other" },
};
const hosts = (kinds: string, path = "/srv") => ({
  node: kinds.split(" ").map((kind, at) => aHostWithPath(at + 1, { path, ...answers[kind] })),
});
const db = (
  mount: string | MountInput = "/srv",
  service: ServiceInput = {},
  given: Mounting = {},
) =>
  aMounter("db", [mount], {
    ...given,
    service: { isReleased: true, legacyMounts: {}, ...service },
  });
const [ofSwarm, legacy] = [{ isReleased: false }, { legacyMounts: null }];
const [device, redis] = [aDeviceMount("/srv/"), { image: "redis:7" }];
const labelled = (service: Service, policy: string) =>
  withServiceLabels(service, { "skep.host-paths": policy });

function constraintFor([service, state]: [Service, State]): string {
  const view = stateWith({ ...state, service: [service, ...(state.service ?? [])] });
  const { nodes, pinnedPaths } = pathConstraintOf(view, aTaskOf(service));
  const where = nodes?.map(({ id }) => id).join() ?? "anywhere";
  return where === "" ? "waits" : `${where}${pinnedPaths.length > 0 ? ", pinned" : ""}`;
}

const definition = {
  name: "made",
  state: "COPY_EXTERNAL",
  storage: { location: "files:/a" },
} as const;

table("the first task with a host path", constraintFor, {
  "is pinned although all nodes have files": [[db(), hosts("files files")], "anywhere, pinned"],
  "goes to the files": [[db(device), hosts("empty files none")], "node2, pinned"],
  "prefers them to dotfiles": [[db(), hosts("dotfiles files")], "node2, pinned"],
  "waits for all answers": [[db(), hosts("empty silent")], "waits"],
  "is pinned to a disk": [
    [
      db(aMount("v", { driverOptions: { device: "/dev/sdb" } })),
      hosts("special special", "/dev/sdb"),
    ],
    "anywhere, pinned",
  ],
  "is pinned to its slot's folder": [
    [db("/srv{{.Task.Slot}}", {}, scaledTo(3)), hosts("empty empty", "/srv1")],
    "anywhere, pinned",
  ],
  "avoids a share's empty mount point": [[db(), hosts("empty share share")], "node2,node3"],
  "is free with a socket": [[db(), hosts("special special")], "anywhere"],
  "is free with a system path": [[db("/var/log/"), hosts("files files", "/var/log/")], "anywhere"],
  "is free with the label": [[labelled(db(), "free"), hosts("files empty")], "anywhere"],
  "is free with Swarm's commands": [[db("/srv", ofSwarm), hosts("empty empty")], "anywhere"],
  "is pinned with those for a volume": [
    [db(device, ofSwarm), hosts("empty empty")],
    "anywhere, pinned",
  ],
  "is pinned with those for a database": [
    [db("/srv", ofSwarm, redis), hosts("empty empty")],
    "anywhere, pinned",
  ],
  "goes where its volume has a device": [
    [db("made"), { node: [aHolder(1, []), aHolder(2, [definition])] }],
    "node2",
  ],
});

const home = (given: MadeFolderInput = {}) => ({
  madeFolders: { folders: [{ path: "/srv", nodeId: "node1", hostname: "host1", ...given }] },
});
const elsewhere = { spec: { task: { placement: { constraints: ["node.id!=node1"] } } } };
const [seeded, removed] = [
  home({ hasFilesElsewhere: true }),
  home({ nodeId: "gone", hostname: "gone" }),
];

table("a task whose host path has a home", constraintFor, {
  "returns with a device for it": [[db(device, home()), hosts("empty files")], "node1, pinned"],
  "returns after a symlink to it": [
    [db("/srv", home({ path: "/link", location: "/srv" })), hosts("files files")],
    "node1, pinned",
  ],
  "joins another service": [
    [
      db(device),
      { ...hosts("files files"), service: [aMounter("web", ["/srv"], { service: home() })] },
    ],
    "node1, pinned",
  ],
  "stays while the folder is renamed": [[db("/srv", home()), hosts("none empty")], "node1, pinned"],
  "follows a moved folder": [[db("/srv", home()), hosts("none files")], "node2, pinned"],
  "follows a copy": [[db("/srv", home(), elsewhere), hosts("files empty files")], "node3, pinned"],
  "takes no earlier files for a copy": [
    [db("/srv", seeded, elsewhere), hosts("files files")],
    "waits",
  ],
  "does if a constraint names their node": [
    [db("/srv", seeded, { on: 2 }), hosts("files files")],
    "anywhere, pinned",
  ],
  "takes no dotfiles for a copy": [
    [db("/srv", seeded, { on: 2 }), hosts("files dotfiles")],
    "waits",
  ],
  "leaves an empty folder": [
    [db("/srv", home(), elsewhere), hosts("empty empty")],
    "anywhere, pinned",
  ],
  "does not as a database that runs": [
    [
      db("/srv", home(), { ...elsewhere, ...redis }),
      { ...hosts("empty empty"), task: [aTaskOf(db())] },
    ],
    "waits",
  ],
  "does as one that has ended": [
    [db("/srv", home(), { ...elsewhere, ...redis }), hosts("empty empty")],
    "anywhere, pinned",
  ],
  "prefers its files to the home of a folder above": [
    [
      db("/srv/db"),
      {
        ...hosts("empty files", "/srv/db"),
        service: [aMounter("web", ["/srv"], { service: home() })],
      },
    ],
    "node2, pinned",
  ],
  "does not pin replicas to a folder that each host had": [
    [
      db("/srv", {}, scaledTo(3)),
      { ...hosts("files files"), service: [aMounter("web", ["/srv"], { service: seeded })] },
    ],
    "anywhere",
  ],
  "does not pin the slots' folders below it": [
    [
      db("/srv/{{.Task.Slot}}", {}, scaledTo(3)),
      {
        ...hosts("empty empty", "/srv/1"),
        service: [aMounter("web", ["/srv"], { service: home() })],
      },
    ],
    "anywhere, pinned",
  ],
  "leaves a folder that each host had for its own data": [
    [
      aMounter("db", ["/own", "/srv:/logs"], {
        service: { isReleased: true, legacyMounts: {}, ...home({ path: "/own", nodeId: "node2" }) },
      }),
      { ...hosts("files files"), service: [aMounter("web", ["/srv"], { service: seeded })] },
    ],
    "node2, pinned",
  ],
  "waits for a removed node": [[db("/srv", removed), hosts("empty empty")], "waits"],
  "finds a host that has joined again": [
    [db("/srv", home({ nodeId: "gone" })), hosts("files files")],
    "node1, pinned",
  ],
  "is free once the path is a share": [[db("/srv", home()), hosts("share share")], "anywhere"],
});

table(
  "the home of a task that has run on node2 since 0.6.0",
  ([service, state]: [Service, State]) => {
    const task = aTaskOf(service, {
      nodeId: "node2",
      status: { state: "RUNNING", runningAt: { seconds: 1 } },
    });
    const view = stateWith({ ...state, service: [service], task: [task] });
    return planPathHomes(view, service).madeFolders?.folders[0]?.nodeId;
  },
  {
    "is recorded for a device": [[db(device, legacy), hosts("empty files")], "node2"],
    "is recorded for a database that once began anew": [
      [db(device, legacy, redis), hosts("files files")],
      "node2",
    ],
    "is not with a file on each node": [
      [db("/srv", legacy, redis), hosts("files files")],
      undefined,
    ],
    "is not while a node is silent": [[db("/srv", legacy), hosts("silent files")], undefined],
    "is recorded on request": [
      [labelled(db("/srv", legacy), "pinned"), hosts("files files")],
      "node2",
    ],
    "is dropped on request": [
      [labelled(db("/srv", home()), "free"), hosts("files files")],
      undefined,
    ],
  },
);

const perSlot = "/srv/{{.Task.Slot}}";

table(
  "the home of a second running replica",
  ([service, pathOnNode1]: [Service, string]) => {
    const status = { state: "RUNNING", runningAt: { seconds: 1 } } as const;
    const view = stateWith({
      node: [aHostWithPath(1, { path: pathOnNode1 }), aHostWithPath(2, { path: "/srv/2" })],
      service: [service],
      task: [1, 2].map((slot) =>
        aTaskOf(service, { id: `task${slot}`, slot, nodeId: `node${slot}`, status }),
      ),
    });
    const homes = planPathHomes(view, service).madeFolders?.folders;
    return homes?.find(({ path }) => path === "/srv/2")?.nodeId;
  },
  {
    "is recorded although the first runs on an excluded node": [
      [db(perSlot, {}, { ...scaledTo(2), on: 2 }), "/srv/1"],
      "node2",
    ],
    "is recorded although the first also writes to a path that gets no home": [
      [
        aMounter("db", [perSlot, "/shared:/shared"], {
          ...scaledTo(2),
          service: { isReleased: true, legacyMounts: {}, ...home({ path: "/srv/1" }) },
        }),
        "/shared",
      ],
      "node2",
    ],
  },
);

table(
  "the mounts that fail over",
  (before: Service | undefined) => failoverMountsOf(before).legacyMounts?.sources,
  {
    "are none for a new service": [undefined, []],
    "stay those that the migration has listed": [db("/srv", legacy), ["/srv"]],
    "do not grow later": [db("/srv"), []],
  },
);

table(
  "a single writer that is scaled up",
  (next: Service) =>
    pinnedReplicaWarnings(
      stateWith({ ...hosts("files files"), service: [db("/srv", seeded)] }),
      next,
      db().spec,
    ),
  {
    "is told that its replicas are pinned": [
      db("/srv", seeded, scaledTo(3)),
      having([/all run on node host1.*=free/]),
    ],
    "is not with the label": [labelled(db("/srv", seeded, scaledTo(3)), "free"), []],
  },
);
