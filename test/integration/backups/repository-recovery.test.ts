import assert from "node:assert/strict";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RepositoryJson } from "../../../src/api/wire/swarm-repository.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import {
  failed,
  getJson,
  nodesOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { readmeCommands } from "../../support/manual/readme-commands.ts";
import { until } from "../../support/until.ts";
import { startSftp } from "../../support/volumes/repositories.ts";

// Each start of the task adds its secret to the volume.
const script = "cat /run/secrets/token >> /data/starts; exec sleep 3600";

// Each case continues with what the one before has left.
describe("a new cluster from the repository", function () {
  this.timeout(300_000);
  const [onFirstHost = [], afterJoining = []] = readmeCommands(
    "A new cluster from the repository",
    "docs/reference/swarm-backups.md",
  );
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let old: RepositoryJson;
  const at = (name: string): string => join(manager.host.stateDir, name);
  const startsOn = ({ host }: TestDaemon): string => {
    const file = join(host.stateDir, "d/volumes/data/_data/starts");
    return existsSync(file) ? readFileSync(file, "utf8") : "";
  };
  const type = (daemon: TestDaemon, line: string): Promise<string> => {
    const paths = new Map([
      ["/mnt/backups", at("backups")],
      ["password.txt", at("password.txt")],
    ]);
    const [program, ...args] = line.trim().split(/ +/);
    assert.equal(program, "skep");
    return skep(daemon, ...args.map((word) => paths.get(word) ?? word));
  };
  const restore = (folder: string, passwordFile: string, ...flags: string[]) =>
    manager.skep(
      ...["swarm", "restore", `--repository=${at(folder)}`],
      ...[`--password-file=${at(passwordFile)}`, ...flags],
    );

  before(async () => {
    const images = [scriptImage];
    cluster = await TestCluster.create({ managers: 1, workers: 1, spares: 2, images });
    manager = must(cluster.spares[0], "a new host");
    worker = must(cluster.spares[1], "a second new host");
    const { first } = cluster;
    writeFileSync(at("password.txt"), "correct horse\n");
    writeFileSync(at("token.txt"), "the token\n");
    await skep(first, "secret", "create", "restic", at("password.txt"));
    await skep(first, "secret", "create", "token", at("token.txt"));
    await skep(
      first,
      ...["service", "create", "-d", "--name=db", "--secret=token", "--mount=src=data,dst=/data"],
      ...["--constraint=node.role==worker", scriptImage.tag, "sh", "-c", script],
    );
    await cluster.converged("db", 1, { timeoutMs: 90_000 });
    await until("the first start", 60_000, () => cluster.workers.some(startsOn));
    // The swarm is saved first, so its backup knows of no backup of the volume.
    await type(first, "skep swarm repository set /mnt/backups --password-secret restic");
    await skep(first, "volume", "backup", "data");
    old = await getJson(first, "/swarm/repository");
    await Promise.all(cluster.members.map(({ host }) => host.die()));
  });
  after(() => cluster?.destroy());

  it("refuses a wrong password, a missing repository and an unknown backup", async () => {
    assert.match(
      failed("restore", await restore("backups", "token.txt")),
      /the password does not open the repository/,
    );
    assert.match(
      failed("restore", await restore("nothing", "password.txt")),
      /there is no repository at .*nothing/,
    );
    assert.match(
      failed("restore", await restore("backups", "password.txt", "--snapshot=unknown")),
      /has no backup unknown of a swarm: --list/,
    );
    assert.equal(existsSync(at("nothing")), false);
  });

  it("lists the backups, and is still in no swarm", async () => {
    const { stdout, stderr } = await restore("backups", "password.txt", "--list");
    const id = must(old.LastBackup, "a backup").Snapshot.slice(0, 8);
    assert.match(stdout, new RegExp(`^${id} +\\d{4}-\\S+ +h1 +${old.Host}`, "m"), stderr + stdout);
    assert.match(await skep(manager, "info"), /Swarm: inactive/);
  });

  it("restores the swarm as the manual says, and lets the task wait for its volume", async () => {
    let printed = "";
    for (const line of onFirstHost) printed += await type(manager, line);
    assert.match(printed, /is restored as of .*Removed node h2/s);
    await type(worker, must(/skep swarm join --token .*/.exec(printed), "a join command")[0]);
    await until("two ready nodes", 60_000, async () => {
      const states = (await nodesOf(manager)).map(({ Status }) => Status.State);
      return states.join() === "ready,ready";
    });
    // When a later service runs there, the scheduler has also had its chance to place "db".
    await skep(
      manager,
      ...["service", "create", "-d", "--name=web", "--constraint=node.role==worker"],
      ...[scriptImage.tag, "sleep", "3600"],
    );
    await cluster.converged("web", 1, { timeoutMs: 90_000, by: manager });
    await until("a task that waits", 60_000, async () =>
      (await tasksOf(manager, "db")).some(({ Status }) => Status.State === "pending"),
    );
    assert.match(await skep(manager, "service", "ps", "--no-trunc", "db"), /volume data/);
    assert.deepEqual(await cluster.containersOf("db", cluster.spares), []);
    assert.deepEqual(cluster.spares.map(startsOn), ["", ""]);
  });

  it("starts the task with its data and its secret when the volumes are restored", async () => {
    for (const line of afterJoining) await type(manager, line);
    await cluster.converged("db", 1, { timeoutMs: 90_000, by: manager });
    await until("the second start", 60_000, () => startsOn(worker) !== "the token\n");
    assert.equal(startsOn(worker), "the token\nthe token\n");
  });

  it("saves itself under a new host, beside the backups of the old swarm", async () => {
    await skep(manager, "swarm", "repository", "backup");
    const now = await getJson<RepositoryJson>(manager, "/swarm/repository");
    assert.deepEqual([now.ID, now.Spec], [old.ID, old.Spec]);
    assert.notEqual(now.Host, old.Host);
    const { stdout } = await restore("backups", "password.txt", "--list");
    assert.ok(stdout.includes(old.Host) && stdout.includes(now.Host), stdout);
  });

  it("asks which swarm is meant, and goes on with the location and key of the restore", async () => {
    const server = await startSftp(manager.host);
    await skep(manager, "swarm", "leave", "--force");
    cpSync(at("backups"), server.folder, { recursive: true });
    writeFileSync(at("key"), server.privateKey);
    const args = [
      ...["swarm", "restore", `--repository=${server.location}`],
      ...[`--password-file=${at("password.txt")}`, `--sftp-key-file=${at("key")}`],
      `--sftp-host-key=${server.hostKeyFile}`,
    ];
    assert.match(failed("restore", await manager.skep(...args)), /several swarms .* --snapshot/);
    const restored = await manager.skep(...args, `--snapshot=${old.LastBackup?.Snapshot}`);
    assert.deepEqual([restored.exitCode, restored.stderr], [0, ""]);
    assert.equal(await skep(manager, "service", "ls", "--format={{.Name}}"), "db\n");
    await skep(manager, "swarm", "repository", "backup");
    const now = await getJson<RepositoryJson>(manager, "/swarm/repository");
    assert.deepEqual([now.ID, now.Spec.Location], [old.ID, server.location]);
  });
});
