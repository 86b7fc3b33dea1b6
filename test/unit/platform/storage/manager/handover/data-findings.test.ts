import { composeServiceLabel } from "../../../../../../src/api/syntax/compose-labels.ts";
import {
  managedLabel,
  managedVolumeName,
  renewalLabel,
} from "../../../../../../src/api/syntax/managed-volume.ts";
import { kindLabel } from "../../../../../../src/api/syntax/project-files/marks.ts";
import { policyLabel } from "../../../../../../src/api/syntax/volume-labels.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { withDatabaseClassification } from "../../../../../../src/model/database.ts";
import { dataFindings } from "../../../../../../src/platform/guard/manager/data-findings.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aVolume,
  type State,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aHostWithPath,
  aMount,
  aMounter,
  aVolumeNamed,
  type Mounting,
  ofShop,
  scaledTo,
  specIn,
  usedBy,
} from "../volumes/mounting-services.ts";

const pgData = "/var/lib/postgresql/data";
type Mounts = (string | MountInput)[];

/** A service of the stack `shop`, which declares the volumes that are given as texts. */
function service(name: string, mounts: Mounts, given: Mounting = {}): Service {
  const declared = mounts.map((one) =>
    typeof one === "string" ? aMount(one, { labels: ofShop }) : one,
  );
  const labels = { [composeServiceLabel]: name, ...given.labels };
  const made = aMounter(`shop_${name}`, declared, { image: "app:1", ...given, labels });
  return { ...made, spec: withDatabaseClassification(specIn(made)) };
}
const app = (mounts: Mounts, given: Mounting = {}) => service("app", mounts, given);
const db = (mounts: Mounts, given: Mounting = {}, name = "db") =>
  service(name, mounts, { image: "postgres:17", ...given });
const dbOn = (source: string, name = "db") => db([`${source}:${pgData}`], {}, name);
const holding = (...copies: VolumeCopyInput[]) => ({ node: [aHolder(1, copies)] });
const withOther = holding({}, { id: "other", name: "other" });
const otherInUse = { ...withOther, volume: [aVolume(), aVolumeNamed("other", usedBy("shop_web"))] };
const removed = (...services: Service[]) => ({
  cluster: [aCluster({ removedServices: { services: services.map(({ spec }) => ({ spec })) } })],
});
const anonymousOf = (name: string, path: string, hasWrites = true) => {
  const volume = managedVolumeName("shop", name, path);
  return { id: volume, name: volume, labels: { [managedLabel]: path }, hasWrites };
};
const inFolder = {
  service: { madeFolders: { folders: [{ path: "/srv", nodeId: "node1", hostname: "host1" }] } },
};
const withFolder = { node: [aHostWithPath(1), aHostWithPath(2, { kind: "PATH_MISSING" })] };
const onShare = (name: string, device: string, target: string) =>
  aMount(`${name}:${target}`, { labels: ofShop, driverOptions: { type: "nfs", device } });
const shareCopy = holding({ state: "COPY_EXTERNAL", storage: { location: "nas:/a" } });
const cache = { ...ofShop, [policyLabel]: "cache" };

type Edit = [before: Service[], after: Service[], State?];
const findingsOf = ([before, after, given]: Edit, isWholeStack: boolean) =>
  dataFindings(stateWithData({ service: before, ...given }), {
    requested: after.map(specIn),
    removed: before
      .map(({ id }) => id)
      .filter((id) => isWholeStack && !after.some((one) => one.id === id)),
    isWholeStack,
  });
const found = (name: string, text: RegExp, advice = /./) =>
  having([{ kind: "data", name: `data:${name}`, stack: "shop", text, advice }]);

table("a deploy is refused", (edit: Edit) => findingsOf(edit, true), {
  "for a renamed volume": [
    [[app(["data"])], [app(["new"])]],
    having([
      {
        name: "data:app",
        service: "shop_app",
        text: "service shop_app would have the empty volume new at /data, but its data is in volume data",
        advice: "to keep the data, mount a volume with `name: data` at /data",
      },
    ]),
  ],
  "for another service's volume": [
    [[app(["data"])], [app(["other"])], otherInUse],
    found("app", /would have volume other at/),
  ],
  "for a bind mount in place of a volume": [
    [[app(["data"])], [app(["/srv"])]],
    found("app", /would have folder \/srv at/),
  ],
  "for an empty volume in place of a folder": [
    [[app(["/srv"], inFolder)], [app(["new"])], withFolder],
    found("app", /is in folder \/srv$/, /mount folder \/srv at \/data as before/),
  ],
  "for a node without the folder": [
    [[app(["/srv"], inFolder)], [app(["/srv"], { on: 2 })], withFolder],
    found("app", /would leave node host1/, /node.hostname==host1/),
  ],
  "for the last mount of a volume": [
    [[app(["data"])], [app([])]],
    found("app", /would have no volume at \/data/),
  ],
  "for a typo beside a service that keeps the volume": [
    [
      [app(["data"]), service("web", ["data"])],
      [app(["dtaa"]), service("web", ["data"])],
    ],
    found("app", /volume dtaa/),
  ],
  "for a service without replicas, which scaling would start": [
    [[app(["data"])], [app(["new"], scaledTo(0))]],
    found("app", /volume new/),
  ],
  "for services that trade their volumes": [
    [
      [app(["data"]), service("web", ["other"])],
      [app(["other"]), service("web", ["data"])],
      otherInUse,
    ],
    having([{ name: "data:app" }, { name: "data:web" }]),
  ],
  "once for several mounts": [
    [[app(["data", "other:/b"])], [app([])], withOther],
    found("app", /volume data, and would .* volume other$/),
  ],
  "for a renamed service with a renamed volume": [
    [[dbOn("data")], [dbOn("new", "pg")]],
    having([
      {
        name: "data:pg",
        service: "shop_db",
        text: /the data of service shop_db is in volume data/,
      },
    ]),
  ],
  "for a renamed service with an anonymous volume": [
    [[app([])], [service("web", [])], holding(anonymousOf("app", "/data"))],
    found("web", /the data of service shop_app/, /keep the service's name/),
  ],
  "for a recreated service": [
    [[], [app(["new"])], removed(app(["data"]))],
    having([{ name: "data:app", service: "" }]),
  ],
  "for a database's anonymous volume under a mount that has files": [
    [
      [db([])],
      [dbOn("data")],
      { ...holding({}, anonymousOf("db", pgData)), volume: [aVolume(usedBy("shop_web"))] },
    ],
    found("db", /would have volume data at/),
  ],
  "for an external volume that no node has": [
    [[], [app([aMount("dtaa")])]],
    found("app", /external volume dtaa, which no node has/, /`skep volume create dtaa`/),
  ],
});

const databaseEdits: Record<string, [Edit, RegExp]> = {
  "a renamed volume": [[[dbOn("data")], [dbOn("new")]], /the empty volume new/],
  "a removed mount": [[[dbOn("data")], [db([])]], /no volume at \/var\/lib\/postgresql\/data/],
  "a mount that moves away": [[[dbOn("data")], [db(["data:/srv"])]], /no volume at/],
  "a mount that moves up": [
    [[dbOn("data")], [db(["data:/var/lib/postgresql"])]],
    /not where volume data has it/,
  ],
  "a directory that moves down": [
    [[dbOn("data")], [db([`data:${pgData}`], { env: [`PGDATA=${pgData}/17`] })]],
    /data\/17, which is not where/,
  ],
  "another folder": [
    [[db([`/srv:${pgData}`], inFolder)], [dbOn("/new")], withFolder],
    /folder \/new/,
  ],
  "another share": [
    [
      [db([onShare("data", "nas:/a", pgData)])],
      [db([onShare("new", "nas:/b", pgData)])],
      shareCopy,
    ],
    /would have volume new/,
  ],
  "a new service of its name": [[[], [dbOn("new")], removed(dbOn("data"))], /is in volume data/],
};
for (const isWholeStack of [true, false])
  table(
    `${isWholeStack ? "a deploy" : "a single write"} of a database is refused`,
    (edit: Edit) => findingsOf(edit, isWholeStack),
    Object.fromEntries(
      Object.entries(databaseEdits).map(([name, [edit, text]]) => [
        `for ${name}`,
        [edit, found("db", text)],
      ]),
    ),
  );

const withoutFindings = (edits: Record<string, Edit>) =>
  Object.fromEntries(
    Object.entries(edits).map(([name, edit]): [string, [Edit, never[]]] => [name, [edit, []]]),
  );

table(
  "a deploy needs no answer",
  (edit: Edit) => findingsOf(edit, true),
  withoutFindings({
    "if the old volume is empty": [[dbOn("data")], [dbOn("new")], holding({ isEmpty: true })],
    "if the old volume is gone": [[dbOn("data")], [dbOn("new")], holding()],
    "if its mount made it a cache": [[app([aMount("data", { labels: cache })])], [app(["new"])]],
    "if its own label makes it a cache": [
      [app(["data"])],
      [app(["new"])],
      holding({ labels: cache }),
    ],
    "if it becomes a cache": [[app(["data"])], [app([aMount("data", { labels: cache })])]],
    "if it is a tmpfs": [
      [dbOn("data")],
      [dbOn("new")],
      holding({ state: "COPY_EXTERNAL", storage: { place: "tmpfs" } }),
    ],
    "if it was only read": [[app(["data:/data:ro"])], [app(["new:/data:ro"])]],
    "if it is only read from now on": [[app(["data"])], [app(["data:/data:ro"])]],
    "if it has the project's files": [
      [app(["data"])],
      [app([])],
      holding({ labels: { [kindLabel]: "volume-with-files" } }),
    ],
    "if the new volume was filled in advance": [[dbOn("data")], [dbOn("other")], withOther],
    "for a renamed service that keeps its volume": [[dbOn("data")], [dbOn("data", "pg")]],
    "for one of two databases that is renamed, while the other goes": [
      [dbOn("data"), dbOn("other", "old")],
      [dbOn("data", "pg")],
      withOther,
    ],
    "for two databases that are renamed": [
      [dbOn("data"), dbOn("other", "b")],
      [dbOn("data", "c"), dbOn("other", "d")],
      withOther,
    ],
    "for a service that gets its former name back": [
      [dbOn("data", "pg")],
      [dbOn("data")],
      { ...withOther, ...removed(dbOn("other")) },
    ],
    "for a volume that goes to another service": [
      [app(["data"])],
      [app(["new"]), service("web", ["data"])],
    ],
    "for a volume that another service keeps": [
      [app(["data"]), service("web", ["data"])],
      [app([]), service("web", ["data"])],
    ],
    "for a removed service beside a new one of its image": [
      [app(["data"])],
      [service("cron", ["new"], { args: ["cron"] })],
    ],
    "for another path in an application": [[app(["data"])], [app(["data:/srv"])]],
    "for a mount inside a mount": [[app(["data"])], [app(["data", "log:/data/log"])]],
    "for another folder of an application": [
      [app(["/srv"], inFolder)],
      [app(["/new"])],
      withFolder,
    ],
    "for a node to which the folder was copied": [
      [app(["/srv"], inFolder)],
      [app(["/srv"], { on: 2 })],
      { node: [aHostWithPath(1), aHostWithPath(2)] },
    ],
    "for a new name of the same share": [
      [db([onShare("data", "nas:/a", pgData)])],
      [db([onShare("new", "nas:/a", pgData)])],
      shareCopy,
    ],
    "for a database's mount of dumps": [
      [db([`other:${pgData}`, "data:/dumps"]), app(["data"])],
      [dbOn("other"), app(["data"])],
      withOther,
    ],
    "for a data directory that moves with its mount": [
      [dbOn("data")],
      [db(["data:/srv"], { env: ["PGDATA=/srv"] })],
    ],
    "for a setting that may spell out the default": [
      [db(["data:/var/lib/postgresql"])],
      [db(["data:/var/lib/postgresql"], { env: ["PGDATA=/var/lib/postgresql/18/docker"] })],
    ],
    "for another image with another directory": [
      [db(["data:/bitnami/redis/data"], { image: "bitnami/redis:7" })],
      [db(["data"], { image: "redis:7" })],
    ],
    "for an anonymous volume that is copied into a new mount": [
      [db([])],
      [dbOn("new")],
      holding(anonymousOf("db", pgData)),
    ],
    "for another service's anonymous volume that is copied into a shared mount": [
      [app([]), service("web", [anonymousOf("app", "/data").name])],
      [app(["new"]), service("web", ["new"])],
      holding(anonymousOf("app", "/data")),
    ],
    "for an anonymous volume that has only the image's files": [
      [app([])],
      [service("web", [])],
      holding(anonymousOf("app", "/data", false)),
    ],
    "for an anonymous volume that masks a part of a mount": [
      [app(["data"])],
      [service("web", ["data"])],
      holding({}, anonymousOf("app", "/data/modules")),
    ],
    "for renewed anonymous volumes": [
      [db([])],
      [db([], { labels: { [renewalLabel]: "new" } })],
      holding(anonymousOf("db", pgData)),
    ],
    "for fewer replicas": [
      [app(["data{{.Task.Slot}}"], scaledTo(2))],
      [app(["data{{.Task.Slot}}"])],
      holding({ name: "data1" }, { id: "second", name: "data2" }),
    ],
    "for an external volume that a node has": [[], [app([aMount("data")])]],
    "for an external volume that the stack declares too": [
      [],
      [app([aMount("new")]), service("web", ["new"])],
    ],
    "for an external volume that the service mounts already": [
      [app([aMount("new")])],
      [app([aMount("new")], { image: "app:2" })],
    ],
    "for an external volume that a silent node may have": [
      [],
      [app([aMount("new")])],
      { node: [aHost(1, { volumes: null })] },
    ],
  }),
);

table(
  "a single write needs no answer",
  (edit: Edit) => findingsOf(edit, false),
  withoutFindings({
    "for an application's volume": [[app(["data"])], [app(["new"])]],
    "for a volume that no node has": [[], [app([aMount("new")])]],
    "for a database's other mounts": [
      [db([`other:${pgData}`, "data"])],
      [dbOn("other")],
      withOther,
    ],
    "for a second database": [[dbOn("data")], [dbOn("new", "pg")]],
    "for the new name of a pruned database": [
      [],
      [dbOn("data")],
      { ...withOther, ...removed(dbOn("other"), dbOn("data", "pg")) },
    ],
    "for the new name of a database that is yet to be pruned": [
      [dbOn("data", "pg")],
      [dbOn("data")],
      { ...withOther, ...removed(dbOn("other")) },
    ],
  }),
);
