import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { failed, getJson } from "../../support/cluster/test-cluster.ts";
import { binaries, TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

const rights = {
  root: "admin",
  ci: "deploy=shop deploy=staging",
  guest: "deploy=blog volume=shop_data",
  reader: "read",
};
type User = keyof typeof rights;

const compose = `
services:
  db:
    image: skep-test
    command: sleep 3600
    stop_signal: SIGKILL
    volumes: ["data:/data", "wal:/wal"]
volumes: { data: {}, wal: {} }`;

// Each case continues with what the one before has left.
describe("the commands for a bad day, by users with roles", function () {
  this.timeout(400_000);
  let network: TestNetwork;
  let daemon: TestDaemon;
  let folder: string;
  const large = randomBytes(6e6);
  const at = (name: string) => join(folder, name);
  const inVolume = (name: string, path: string) => at(`d/volumes/${name}/_data/${path}`);
  const textOf = (path: string) => readFileSync(path, "utf8");
  const volume = async (name: string) =>
    (await getJson<ClusterVolumeJson[]>(daemon, `/swarm/volumes/${name}`))[0];
  const attempt = (user: User, line: string) =>
    tryCommand(
      "nsenter",
      [`--net=/run/netns/${daemon.host.name}`, binaries.skep, ...line.split(" ")],
      {
        cwd: folder,
        env: {
          PATH: process.env["PATH"],
          HOME: folder,
          SKEP_WRAP: "0",
          DOCKER_HOST: `tcp://${daemon.host.ip}:2376`,
          DOCKER_TLS_VERIFY: "1",
          DOCKER_CERT_PATH: user,
        },
        timeoutMs: 300_000,
      },
    );
  const refused = async (user: User, line: string, want: RegExp) =>
    assert.match(failed(line, await attempt(user, line)), want);
  async function run(user: User, line: string): Promise<string> {
    const { exitCode, stdout, stderr } = await attempt(user, line);
    assert.equal(exitCode, 0, `${line}: ${stderr}`);
    return stdout;
  }
  const soon = (user: User, line: string) =>
    until(line, 120_000, async () => (await attempt(user, line)).exitCode === 0, 1_000);
  const packs = () =>
    readdirSync(at("backups/data"), { recursive: true }).map((name) => at(`backups/data/${name}`));
  let largePacks: string[] = [];

  before(async () => {
    network = await createHosts(1);
    const host = must(network.hosts[0], "a host");
    folder = host.stateDir;
    const access = Object.entries(rights)
      .map((line) => line.join(": "))
      .join("\n");
    const files = {
      access,
      "c.yml": compose,
      password: "secret",
      "image.tar": await buildTestImage(),
    };
    for (const [name, content] of Object.entries(files))
      writeFileSync(at(name), content, { mode: 0o600 });
    const issue = (kind: string, name: string) =>
      runCommand(binaries.skep, ["access", kind, "--dir=tls", name], { cwd: folder });
    await issue("server-cert", host.ip);
    for (const user of Object.keys(rights)) await issue("client-cert", user);
    daemon = new TestDaemon(host, "skepd", [
      ...["-H", `tcp://${host.ip}:2376`, "--tlsverify", `--tlscacert=${at("tls/ca.pem")}`],
      ...[
        `--tlscert=${at("tls/server.pem")}`,
        `--tlskey=${at("tls/server-key.pem")}`,
        `--access-file=${at("access")}`,
      ],
    ]);
    await daemon.start();
    await run("root", "load -i image.tar");
    await run("root", `swarm init --advertise-addr ${host.ip}`);
    await run("root", "secret create restic password");
    await run("root", `swarm repository set ${at("backups")} --password-secret restic`);
    for (const stack of ["shop", "staging"])
      await run("ci", `stack deploy --detach=false --resolve-image never -c c.yml ${stack}`);
    mkdirSync(inVolume("shop_data", "up/[ä]*"), { recursive: true });
    writeFileSync(inVolume("shop_data", "up/[ä]*/note"), "first", { mode: 0o4700 });
    symlinkSync("note", inVolume("shop_data", "up/[ä]*/link"));
    writeFileSync(inVolume("shop_wal", "log"), "log");
    await soon("ci", "volume backup shop_data");
    const before = packs();
    writeFileSync(inVolume("shop_data", "large"), large);
    await run("ci", "volume backup shop_data");
    largePacks = packs().filter((pack) => !before.includes(pack) && statSync(pack).size > 400_000);
    writeFileSync(inVolume("shop_data", "up/[ä]*/note"), "later");
  });
  after(() => network?.destroy());

  it("fetch a file or a folder, and replace nothing", async () => {
    await run("ci", "volume fetch shop_data /large");
    assert.ok(readFileSync(at("large")).equals(large));
    await run("ci", "volume fetch shop_data up/[ä]*/ got");
    assert.deepEqual(
      [
        textOf(at("got/note")),
        readlinkSync(at("got/link")),
        statSync(at("got/note")).mode & 0o7777,
      ],
      ["first", "note", 0o700],
    );
    await refused("ci", "volume fetch shop_data large", /large already exists/);
    await refused(
      "ci",
      "volume fetch shop_data data/up",
      /has no \/data\/up: give the path from the top/,
    );
    await refused("ci", "volume fetch shop_data ../up", /is no path in a volume/);
  });

  it("fetch one file without the data of the others, whose loss a verification finds", async () => {
    assert.ok(largePacks.length > 0);
    for (const [index, pack] of largePacks.entries()) renameSync(pack, at(`pack${index}`));
    const [note] = await Promise.all([
      run("ci", "volume fetch shop_data up/[ä]*/note -"),
      refused("ci", "volume verify shop_data", /is not verified: .*damaged/),
    ]).finally(() => {
      for (const [index, pack] of largePacks.entries()) renameSync(at(`pack${index}`), pack);
    });
    assert.equal(note, "first");
    assert.equal((await volume("shop_data"))?.LastVerified, undefined);
    await until(
      "the problem",
      60_000,
      async () => /of volume shop_data is faulty/.test((await attempt("ci", "status")).stdout),
      1_000,
    );
  });

  it("verify a backup beside the volume, and record the date", async () => {
    assert.match(
      await run("ci", "volume verify shop_data"),
      /as in the volume: 2\. Changed since the backup: 1 \(up\/\[ä\]\*\/note\)/,
    );
    assert.ok((await volume("shop_data"))?.LastVerified);
    assert.equal(existsSync(at("d/volumes/.verify")), false);
    await until(
      "no problem",
      60_000,
      async () => !/faulty/.test((await attempt("ci", "status")).stdout),
      1_000,
    );
  });

  it("restore production into staging, with the volume of the same instant", async () => {
    const tasks = await run("ci", "service ps -q shop_db");
    await run("ci", "volume restore shop_data --into staging_data");
    const files = [
      inVolume("staging_data", "up/[ä]*/note"),
      inVolume("staging_wal", "log"),
      inVolume("shop_data", "up/[ä]*/note"),
    ];
    assert.deepEqual(files.map(textOf), ["first", "log", "later"]);
    assert.equal(await run("ci", "service ps -q shop_db"), tasks);
  });

  it("give a guest and a reader none of the data", async () => {
    for (const line of [
      "fetch shop_data large -",
      "verify shop_data",
      "restore shop_data --into blog_data",
    ]) {
      await refused("guest", `volume ${line}`, /lacks the right.*"deploy=shop"/s);
      await refused("reader", `volume ${line}`, /access denied/);
    }
    await refused(
      "ci",
      "volume restore shop_data --alone --into blog_data",
      /lacks the right "deploy=blog"/,
    );
  });

  it("give a stale copy only to those who may have the volume's data", async () => {
    await run("ci", "volume restore shop_data --alone --into staging_twice");
    await run("ci", "volume use staging_twice self --empty");
    const copy = `--copy ${(await volume("staging_twice"))?.StaleCopies[0]?.ID}`;
    const restore = `volume restore ${copy} staging_twice --into`;
    await refused("guest", `${restore} blog_data`, /lacks the right.*"deploy=staging"/s);
    await refused("reader", `${restore} staging_old`, /access denied/);
    await refused("ci", `${restore} blog_data`, /lacks the right "deploy=blog"/);
    await run("ci", `${restore} staging_old`);
    assert.equal(textOf(inVolume("staging_old", "up/[ä]*/note")), "first");
    await refused(
      "reader",
      `volume cp ${copy} staging_twice:/up stale`,
      /lacks the right "deploy=/,
    );
    await run("ci", `volume cp ${copy} staging_twice:/up stale`);
    assert.equal(textOf(at("stale/[ä]*/note")), "first");
  });

  it("restore a volume whose guests do not stop", async () => {
    writeFileSync(
      at("guest.yml"),
      `services:
  all: { image: skep-test, command: sleep 3600, stop_grace_period: 1h, volumes: ["shop_data:/v"], deploy: { mode: global } }
volumes: { shop_data: { external: true } }`,
    );
    await run("guest", "stack deploy --detach=false --resolve-image never -c guest.yml blog");
    const command = attempt("guest", "service run blog_all sh -c >/v/guest;sleep\t3600");
    await until("the command", 120_000, async () => existsSync(inVolume("shop_data", "guest")));
    await run("ci", "volume restore shop_data");
    assert.notEqual((await command).exitCode, 0);
    await soon("root", "service exec blog_all test ! -e /v/guest");
    await run("guest", "service rm blog_all");
    await run("ci", "service update --force --update-monitor=1s shop_db");
    await daemon.docker("kill", (await run("root", "ps -q --filter name=blog_all")).trim());
  });

  it("let a deployer restore a volume that it has removed, and nobody else", async () => {
    await run("ci", "stack rm shop");
    await soon("ci", "volume rm --cluster shop_data");
    await until("the removal", 60_000, () => !existsSync(inVolume("shop_data", "")));
    await refused("guest", "volume restore shop_data", /lacks the right.*"deploy=shop"/s);
    await run("ci", "volume restore --alone shop_data");
    assert.equal(textOf(inVolume("shop_data", "up/[ä]*/note")), "first");
    assert.equal((await volume("shop_data"))?.Labels["com.docker.stack.namespace"], "shop");
  });
});
