import assert from "node:assert/strict";
import { once } from "node:events";
import { chmodSync, cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { scriptImage } from "../support/cluster/script-service.ts";
import { joinSwarm, TestCluster } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { DeployProject } from "../support/projects/deploy-project.ts";
import { upgradeStopped } from "../support/released/change-version.ts";
import { releasedBuild } from "../support/released/released-build.ts";
import { until } from "../support/until.ts";
import { giveOwnMounts, ownFolderOf } from "../support/volumes/own-mounts.ts";
import { cutPower } from "./host-faults.ts";
import { loadShopImages, shopArchive } from "./shop-images.ts";

const deploy = "deploy --resolve-image never";
const waitMs = 180_000;
const timing = "update_config: { monitor: 1s }, restart_policy: { delay: 200ms }";

/** A service for each kind of storage. Each has its marker in /data/marker. */
const kindsIn = (srv: string) => ({
  named: "named:/data",
  anonymous: "/data",
  file: "./marker:/data/marker",
  created: `${srv}/created:/data`,
  empty: `${srv}/empty:/data`,
  mountpoint: `${srv}/mountpoint:/data`,
  device: "device:/data",
  external: "external:/data",
  share: `${srv}/share:/data`,
  seeded: `${srv}/seeded:/data`,
});
const kinds = Object.keys(kindsIn(""));
const device = (path: string) => `{ driver_opts: { type: none, o: bind, device: ${path} } }`;

const kindsFile = (srv: string) => `
x-base: &base { image: "${scriptImage.tag}", command: sleep 9999, stop_signal: SIGKILL, deploy: { ${timing} } }
volumes: { named: , device: ${device(`${srv}/device`)}, external: { external: true } }
services:
${Object.entries(kindsIn(srv))
  .map(([name, mount]) => `  ${name}: { <<: *base, volumes: ["${mount}"] }`)
  .join("\n")}
`;

const postgres = (name: string, source: string, settings = timing) => `
  ${name}:
    image: shop-db:1
    secrets: [db_password]
    volumes: ["${source}:/var/lib/postgresql/data"]
    deploy: { ${settings} }`;

describe("each kind of storage, in a cluster that began with 0.6.0", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let old: DeployProject;
  /** Each worker sees its own folder here. */
  let srv: string;
  let home: TestDaemon;
  let spare: TestDaemon;

  const database = (services: string) =>
    new DeployProject(cluster.first, "shop", {
      password: "secret",
      "compose.yaml": `secrets: { db_password: { file: ./password } }\nvolumes: { pg: ${device(`${srv}/pg`)} }\nservices:${services}`,
    });
  const sql = (text: string, service = "shop_db") =>
    exec(service, home, "psql", "-qtAU", "shop", "-c", text);
  const markerOf = (kind: string, node = home) =>
    exec(`old_${kind}`, node, "sh", "-c", "cat /data/marker || true");

  function exec(service: string, node: TestDaemon, ...command: string[]): Promise<string> {
    const run = async () => {
      const [container] = await cluster.containersOf(service, [node]);
      const result = container && (await node.docker("exec", container.id, ...command));
      return result?.exitCode === 0 && (result.stdout.trim() || "nothing");
    };
    return until(`an answer of ${service}`, waitMs, run, 1_000);
  }

  async function startWithMounts(node: TestDaemon): Promise<void> {
    await giveOwnMounts(node, srv);
    const server = node.host.spawn(
      "env",
      [...node.prefix, "bindfs", `${srv}-export`, `${srv}/share`],
      { stdio: "ignore" },
    );
    assert.equal((await once(server, "exit"))[0], 0);
    await node.start();
  }

  before(async function () {
    this.timeout(1_800_000); // The first run makes the images.
    await shopArchive();
    const build = await releasedBuild("0.6.0");
    cluster = await TestCluster.create({ managers: 1, spares: 2, images: [scriptImage], build });
    [home, spare] = [must(cluster.daemons[1], "h2"), must(cluster.daemons[2], "h3")];
    srv = ownFolderOf(cluster.first);
    for (const folder of [srv, `${srv}-export`]) mkdirSync(folder);
    for (const node of [home, spare]) {
      const own = ownFolderOf(node);
      for (const name of [
        "empty",
        "mountpoint/lost+found",
        "device",
        "external",
        "share",
        "seeded",
        "pg",
      ])
        mkdirSync(join(own, name), { recursive: true });
      for (const name of ["seeded", "pg"]) writeFileSync(join(own, name, ".keep"), "");
      chmodSync(join(own, "pg"), 0o777);
      symlinkSync("pg", join(own, "link"));
      await node.stop();
      await startWithMounts(node);
      await joinSwarm(node, "worker", cluster.first);
      await node.docker(
        ...`volume create -o type=none -o o=bind -o device=${srv}/external external`.split(" "),
      );
    }
    await loadShopImages([home, spare]);
    old = new DeployProject(cluster.first, "old", { "compose.yaml": kindsFile(srv), marker: "" });
    for (const name of ["h1", "h3"]) await old.skep(`node update --availability pause ${name}`);
    await old.skep(deploy);
    for (const kind of kinds)
      await exec(`old_${kind}`, home, "sh", "-c", `echo ${kind} > /data/marker`);
  });
  after(() => cluster?.destroy());

  it("restarts no task in the upgrade and the next deploy, and keeps each marker", async () => {
    const taskIds = async () => new Set((await old.tasks()).map(({ ID }) => ID));
    const before = await taskIds();
    await upgradeStopped(cluster);
    await database(postgres("db", "pg")).skep(deploy);
    await sql("create table t as select 'row'::text");
    await old.skep("node update --availability active h3");
    await old.skep(deploy);
    for (const kind of kinds) assert.equal(await markerOf(kind), kind);
    assert.deepEqual(await taskIds(), before);
  });

  it("names the service that fails over without its data", async () => {
    const report = (await old.skep("swarm check h2")).replaceAll(/\s+/g, " ");
    assert.deepEqual(report.match(/(?<=host-paths=pinned )\w+/g), ["old_seeded"], report);
  });

  it("refuses a second PostgreSQL on the same files", async () => {
    const results = [
      await database(postgres("db", "pg", "replicas: 2")).run(deploy),
      await database(postgres("db", "pg") + postgres("second", `${srv}/link/`)).run(deploy),
      await old.run("service scale shop_db=2"),
    ];
    for (const { exitCode, stderr } of results) {
      assert.notEqual(exitCode, 0);
      assert.match(stderr, /second database server/);
    }
    assert.equal((await database("").tasks()).length, 1);
  });

  it("keeps PostgreSQL's rows under other names for its folder and its service", async () => {
    const startsFirst = "update_config: { order: start-first, monitor: 1s }";
    const output = await database(postgres("db", `${srv}/pg`, startsFirst)).skep(deploy);
    assert.match(output, /is updated stop-first/);
    assert.doesNotMatch(output, /left behind/);
    await database(postgres("sql", `${srv}/link`)).skep(deploy);
    assert.equal(await sql("table t", "shop_sql"), "row");
    await database(postgres("db", "pg")).skep(deploy);
    assert.equal(await sql("table t"), "row");
  });

  it("lets only the share and the seeded folder fail over in a power cut", async () => {
    await cutPower(home);
    assert.deepEqual(
      [await markerOf("share", spare), await markerOf("seeded", spare)],
      ["share", "nothing"],
    );
    assert.match(await old.skep("service ps --no-trunc shop_db"), /pg has its data on node h2/);
    assert.equal((await spare.docker("ps", "-aq")).stdout.trim().split("\n").length, 2);
    await home.host.boot();
    await startWithMounts(home);
    for (const kind of kinds.slice(0, -2)) assert.equal(await markerOf(kind), kind);
    assert.equal(await sql("table t"), "row");
  });

  it("leaves PostgreSQL running in a drain", async () => {
    assert.match(await old.skep("node drain --wait h2", 1), /so service shop_db stays there/);
    assert.equal(await sql("table t"), "row");
  });

  it("lets a service leave with a copy of its folder, or with the label", async () => {
    cpSync(join(ownFolderOf(home), "device"), join(ownFolderOf(spare), "device"), {
      recursive: true,
    });
    await old.skep("service update -d --constraint-add node.hostname==h3 old_device");
    await old.skep("service update -d --label-add skep.host-paths=free old_empty");
    assert.deepEqual(
      [await markerOf("device", spare), await markerOf("empty", spare)],
      ["device", "nothing"],
    );
  });
});
