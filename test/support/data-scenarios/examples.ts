import type { Edit } from "./project.ts";
import type { Step } from "./step.ts";

const mount = (source: string): Edit => ({ service: "app", mounts: { "/data": source } });
const job: Edit = { service: "job" };
const deploy = (...edits: Edit[]): Step => ({ edits, keepsAll: true });
const run = (line: string): Step => ({ commands: [line], keepsAll: true });
const files: Edit = {
  service: "app",
  mounts: { "/app/app.conf": "./app.conf", "/more": "./conf" },
};

const sharedFile = { "/app/app.conf": "./app.conf" } as const;
const database: Edit = { service: "app", image: "valkey" };
const savesLate: Edit = { service: "app", writes: "as it stops" };
const outage: Step = { fault: { kind: "outage", host: "app", afterMs: 0 } };
const drain: Step = {
  commands: ["node update --availability drain HOST", "node update --availability active HOST"],
};

/** Scenarios in which the data must come along. In a generated one, a warning that it is left behind would do. */
export const examples: Readonly<Record<string, readonly Step[]>> = {
  "a VOLUME gets a volume that a migration mounts too": [
    deploy(mount(""), job),
    deploy(mount("one")),
    run("stack rollback shop"),
  ],
  "an anonymous volume gets a name": [
    deploy(mount("anonymous"), job),
    { edits: [mount("one")], failing: "job" },
    deploy(mount("one")),
    run("stack rollback shop"),
    run("service scale -d shop_app=2"),
    run("service update -d --force shop_app"),
  ],
  "an anonymous volume that another service has by volumes_from gets a name": [
    deploy(mount("anonymous"), { service: "side", borrows: true }),
    { edits: [mount("one")], failing: "side" },
    deploy(mount("one")),
  ],
  "a removed stack returns with a folder and a migration": [
    deploy(mount("")),
    run("stack rm shop"),
    deploy(mount("./empty"), job),
  ],
  "a deploy with a path of the host is retried": [
    deploy(mount(""), job),
    { edits: [mount("/host/new")], failing: "app" },
    deploy(mount("/host/new")),
  ],
  "a rollback to a path of the host that was empty at first is taken back": [
    deploy(mount("")),
    deploy(mount("/host/all")),
    { edits: [mount("")] },
    { commands: ["stack rollback shop"], regrets: true },
  ],
  "the project changes files that the service has written": [
    deploy(files),
    { edits: [{ filesVersion: 2 }], failing: "app" },
    deploy({ filesVersion: 3 }),
  ],
  "a deploy fails after its migration has had the new files": [
    deploy(mount("./conf"), { service: "app", changesFiles: false }, job),
    { edits: [{ filesVersion: 2 }], failing: "app" },
  ],
  "a removed stack returns with a folder and one file of it": [
    deploy({ service: "app", mounts: { "/app/app.conf": "./conf/app.conf", "/more": "./conf" } }),
    run("stack rm shop"),
    deploy(),
  ],
  "a removed stack returns with the folder of a file that it has written": [
    deploy({ service: "app", mounts: { "/app/app.conf": "./conf/app.conf" } }),
    run("stack rm shop"),
    deploy({ service: "app", mounts: { "/more": "./conf" } }),
    run("stack rm shop"),
    deploy(),
  ],
  "another service mounts the volume into which a failed deploy has moved the data": [
    deploy(mount("")),
    { edits: [mount("one")], failing: "app" },
    deploy({ service: "side", mounts: { "/more": "one" } }),
    run("service update -d --force shop_app"),
  ],
  "a service hands such a volume to another one": [
    deploy(mount("")),
    deploy(mount("one")),
    { edits: [mount(""), { service: "side", mounts: { "/more": "one" } }], regrets: true },
  ],
  "a renewal is taken back while another service returns to such a volume": [
    deploy({ service: "side" }),
    { edits: [{ service: "side", mounts: { "/data": "one" } }], failing: "side" },
    deploy(mount("one")),
    { edits: [mount("two")], renews: true, regrets: true },
  ],
  "a service that has handed its volume over is rolled back alone": [
    deploy(mount("one")),
    { edits: [mount("two"), { service: "side", mounts: { "/more": "one" } }] },
    { commands: ["service rollback -d shop_app"] },
  ],
  "a restore of two volumes is taken back": [
    deploy({ service: "app", mounts: { "/data": "one", "/more": "two" } }),
    { restores: true, regrets: true },
  ],
  "a service with a volume and a path of the host is renamed": [
    deploy({ service: "app", mounts: { "/data": "one", "/more": "/host/more" } }),
    deploy({ service: "app", isRenamed: true }),
    run("stack rollback shop"),
  ],
  "a service with a VOLUME is renamed twice, and a rename to other data is rolled back": [
    deploy(mount("")),
    { edits: [{ service: "app", isRenamed: true }], regrets: true },
    { edits: [{ service: "app", isRenamed: true }] },
    { edits: [{ service: "app", isRenamed: false }, mount("./conf")] },
    { commands: ["stack rollback shop"] },
  ],
  "a service gets an earlier name again, and another volume": [
    deploy(mount("one")),
    deploy({ service: "app", isRenamed: true }),
    { edits: [{ service: "app", isRenamed: false }, mount("two")], regrets: true },
  ],
  "renewed volumes outlast their stack": [
    deploy({ service: "app", mounts: { "/more": "anonymous" } }),
    { edits: [], renews: true, regrets: true },
    { edits: [], renews: true },
    run("stack rm shop"),
    deploy(),
  ],
  "a volume's device is a disk that each host has": [
    deploy(mount("device-disk")),
    outage,
    drain,
    deploy(mount("/host/disk/")),
  ],
  "a removed stack returns to a folder that has files on each host": [
    deploy(mount("/host/seeded"), { service: "side" }),
    run("stack rm shop"),
    deploy({ service: "free", writes: "never" }),
    outage,
  ],
  "a constraint names a host whose folder has only dotfiles": [
    deploy(mount("/host/home"), { service: "app", node: "h1" }),
    { edits: [{ service: "app", node: "h2" }] },
  ],
  "two services mount one writable file": [
    deploy(files, { service: "side", mounts: { "/app/app.conf": "./app.conf" } }),
    drain,
  ],
  "replicas share a file that another service begins to write": [
    deploy(
      { service: "app", writes: "never", mounts: sharedFile },
      { service: "side", image: "plain", writes: "never", replicas: 3, mounts: sharedFile },
    ),
    deploy({ service: "app", writes: "at the start" }),
  ],
  "the replicas of two services share a file": [
    deploy(
      { service: "app", image: "plain", writes: "never", replicas: 2, mounts: sharedFile },
      { service: "side", image: "plain", writes: "never", replicas: 3, mounts: sharedFile },
    ),
    deploy({ service: "app", writes: "at the start" }),
  ],
  "host paths keep the users of a file apart": [
    deploy(
      {
        service: "app",
        node: "h1",
        writes: "never",
        mounts: { ...sharedFile, "/data": "/host/new" },
      },
      {
        service: "side",
        node: "h3",
        writes: "never",
        mounts: { ...sharedFile, "/more": "/host/more" },
      },
    ),
    deploy({ service: "app", node: "" }, { service: "side", node: "" }),
    deploy({ service: "app", writes: "at the start" }),
  ],
  "a VOLUME loses the mount of a project folder": [deploy(mount("./conf")), { unmounts: "app" }],
  "a volume's second user must run on another node": [
    deploy(mount("one")),
    deploy({ service: "side", node: "h3", mounts: { "/data": "one" } }),
  ],
  "a database is given a second server": [
    deploy(database, mount("one")),
    { commands: ["service scale -d shop_app=2"] },
    { edits: [{ service: "app", replicas: 2 }] },
    { edits: [{ service: "side", image: "valkey", mounts: { "/data": "one" } }] },
  ],
  "each server of a database has its own volume": [
    deploy(database, mount("slots")),
    run("service scale -d shop_app=2"),
    deploy({ service: "side", image: "valkey", replicas: 2 }),
  ],
  "a database first saves just before a power cut": [deploy(database, savesLate), outage],
  "a routed service first writes as an update stops it": [
    deploy(savesLate, { service: "app", isRouted: true }),
    run("service update -d --force shop_app"),
  ],
  "a service first writes as a drain stops it": [deploy(savesLate), drain],
  "a service first writes as its VOLUME gets a volume": [deploy(savesLate), deploy(mount("one"))],
  "the earlier of two backups of one day is restored": [
    deploy(mount("one"), { retention: "daily=7 weekly=4" }),
    { backsUp: "one" },
    { backsUp: "one" },
    { restoresAge: 1 },
  ],
  "the host that a database's constraint names dies": [
    deploy(database, mount("one"), { service: "app", node: "h2" }),
    { losesHostOf: "app" },
  ],
  "a service that shares a database's socket is restored": [
    deploy(
      { ...database, mounts: { "/data": "one", "/sockets": "sockets" } },
      { service: "side", mounts: { "/data": "two", "/sockets": "sockets" } },
    ),
    { backsUp: "two", restoresAge: 0 },
  ],
};
