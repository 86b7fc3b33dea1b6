import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { RepositoryJson } from "../../../src/api/wire/swarm-repository.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { docker, failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { plainRestic, startS3, startSftp } from "../../support/volumes/repositories.ts";

const password = "correct horse battery";

// Each case continues with the setting that the one before has left.
describe("the repository of a swarm", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let follower: TestDaemon;
  const at = (name: string): string => join(cluster.first.host.stateDir, name);
  const shown = (): Promise<RepositoryJson> => getJson(follower, "/swarm/repository");
  const set = (...args: string[]) => follower.skep("swarm", "repository", "set", ...args);
  const secret = async (name: string, data: string | Buffer): Promise<void> => {
    writeFileSync(at(`${name}.txt`), data);
    await skep(follower, "secret", "create", name, at(`${name}.txt`));
  };
  const refused = async (want: RegExp, ...args: string[]): Promise<void> => {
    const before = await shown().catch(() => undefined);
    assert.match(failed("set", await set(...args)), want);
    const after = await shown().catch(() => undefined);
    assert.deepEqual([after?.ID, after?.Spec], [before?.ID, before?.Spec]);
  };
  const accepted = async (...args: string[]): Promise<string> =>
    await skep(follower, "swarm", "repository", "set", ...args);

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, images: [scriptImage] });
    follower = must(cluster.managers[1], "a second manager");
    await secret("restic", `\ufeff${password}\r\n`);
    await secret("wrong", "another one\n");
  });
  after(() => cluster?.destroy());

  it("refuses what cannot work, and creates nothing", async () => {
    mkdirSync(at("used/photos"), { recursive: true });
    await refused(/no repository for backups/, "--swarm-interval=2h");
    await refused(/not the location of a repository/, "backups", "--password-secret=restic");
    await refused(/secret nothing not found/, at("repo"), "--password-secret=nothing");
    await refused(/--password-secret: .*needs a password/, at("repo"));
    await refused(/mount or create it first/, at("mnt/repo"), "--password-secret=restic");
    await refused(/has other files, such as photos/, at("used"), "--password-secret=restic");
    assert.deepEqual([existsSync(at("repo")), readdirSync(at("used"))], [false, ["photos"]]);
  });

  it("creates one in a folder, which plain restic opens with the secret's file", async () => {
    const { stdout, stderr, exitCode } = await set(at("repo"), "--password-secret=restic");
    assert.equal(exitCode, 0, stderr);
    assert.match(stdout, /Created the repository.*\nSaved the swarm as snapshot \w{8}/);
    assert.match(stderr, /must be the same shared folder on every node/);
    const listed = await plainRestic(at("repo"), at("restic.txt"), "snapshots");
    assert.ok(listed.includes((await shown()).Host) && listed.includes("skep-cluster"), listed);
  });

  it("keeps the setting after a wrong password, docker swarm update and secret rm", async () => {
    await refused(/password does not open the repository/, at("repo"), "--password-secret=wrong");
    await docker(follower, "swarm", "update", "--task-history-limit=3");
    assert.match(
      failed("rm", await follower.skep("secret", "rm", "restic")),
      /in use by the repository/,
    );
    const text = await skep(follower, "swarm", "repository", "show");
    assert.match(
      text,
      /Location: .*repo\n[\s\S]*Interval: +1h\n Days kept: +30\n Last: +\w{8}, .* ago/,
    );
  });

  it("shows a failing backup, and makes no repository where the folder is gone", async () => {
    renameSync(at("repo"), at("away"));
    const said = failed("backup", await follower.skep("swarm", "repository", "backup"));
    assert.match(said, /failed on manager h\d: there is no repository at .*same shared folder/);
    assert.equal(existsSync(at("repo")), false);
    for (const command of [["info"], ["node", "ls"], ["service", "ls"]]) {
      assert.match((await follower.skep(...command)).stderr, /last backup of the swarm has failed/);
    }
    assert.match((await follower.docker("info")).stderr, /last backup of the swarm has failed/);
    renameSync(at("away"), at("repo"));
    await skep(follower, "swarm", "repository", "backup");
    assert.equal((await follower.skep("node", "ls")).stderr, "");
  });

  it("saves a change by itself, although the leader is killed", async () => {
    const before = (await shown()).LastBackup?.Snapshot;
    await secret("later", "x");
    const leader = await cluster.leader();
    await leader.stop("SIGKILL");
    follower = cluster.otherManager(leader);
    await until(
      "the next backup",
      120_000,
      async () => {
        const now = await shown().catch(() => undefined);
        return now !== undefined && now.LastBackup?.Snapshot !== before;
      },
      500,
    );
    await leader.start();
  });

  it("works over SFTP, and only with the server's own host key", async () => {
    const server = await startSftp(cluster.first.host);
    await secret("ssh", server.privateKey.trimEnd().replaceAll("\n", "\r\n"));
    const args = [server.location, "--password-secret=restic", "--sftp-key-secret=ssh"];
    await refused(/--sftp-host-key: an SFTP repository needs it/, ...args);
    await refused(
      /does not have the given host key/,
      ...args,
      `--sftp-host-key=${server.otherHostKey}`,
    );
    const hostKey = `--sftp-host-key=${server.hostKeyFile}`;
    await refused(
      /cannot be reached/,
      server.location.replace(":2222", ":2223"),
      ...args.slice(1),
      hostKey,
    );
    assert.match(await accepted(...args, hostKey), /Created the repository.*\nSaved the swarm/);
    assert.match(await plainRestic(server.folder, at("restic.txt"), "snapshots"), /skep-cluster/);
  });

  it("works with S3, and only with the right keys", async function () {
    const server = await startS3(cluster.first.host);
    if (server === undefined) return this.skip();
    await secret("id", `${server.accessKey}\n`);
    await secret("key", `${server.secretKey}\r\n`);
    await secret("root", server.rootPem);
    const args = [server.location, "--password-secret=restic", "--s3-access-key-secret=id"];
    await refused(/--s3-secret-key-secret: an S3 repository needs it/, ...args);
    args.push("--s3-ca-secret=root");
    await refused(/access to the repository .* is denied/, ...args, "--s3-secret-key-secret=later");
    assert.match(
      await accepted(...args, "--s3-secret-key-secret=key"),
      /Created the repository.*\nSaved the swarm/,
    );
    assert.match(await plainRestic(server.folder, at("restic.txt"), "snapshots"), /skep-cluster/);
  });

  it("saves a volume to S3, and restores it", async function () {
    if (!(await shown()).Spec.Location.startsWith("s3:")) return this.skip();
    const service = ["--name=db", "--mount=src=data,dst=/data", "--stop-signal=KILL"];
    await skep(follower, "service", "create", "-d", ...service, scriptImage.tag, "sleep", "1000");
    await cluster.converged("db", 1, { timeoutMs: 60_000, by: follower });
    const { daemon } = must((await cluster.containersOf("db"))[0], "its container");
    const file = join(daemon.host.stateDir, "d/volumes/data/_data/rows");
    writeFileSync(file, "saved");
    const isKnown = async () =>
      (await skep(follower, "volume", "ls", "--cluster", "--format={{.State}}")) === "ready\n";
    await until("the swarm knows the volume", 60_000, isKnown, 300);
    await skep(follower, "volume", "backup", "data");
    writeFileSync(file, "later");
    await skep(follower, "volume", "restore", "data");
    assert.equal(readFileSync(file, "utf8"), "saved");
  });

  it("changes single settings, and frees the secrets when it is unset", async () => {
    const before = await shown();
    await accepted("--swarm-interval=5m", "--swarm-keep-days=3");
    assert.deepEqual((await shown()).Spec, {
      ...before.Spec,
      SwarmInterval: 300e9,
      SwarmKeepDays: 3,
    });
    await skep(follower, "swarm", "repository", "unset");
    await skep(follower, "secret", "rm", "restic");
    assert.match(
      failed("show", await follower.skep("swarm", "repository", "show")),
      /has no repository/,
    );
  });

  it("has left the password in no log and no file of a daemon", () => {
    for (const { host, logFile } of cluster.daemons) {
      assert.ok(!readFileSync(logFile, "utf8").includes(password));
      const script = 'grep -rlF -D skip "$0" "$1" || test $? = 1';
      assert.equal(
        String(execFileSync("sh", ["-c", script, password, join(host.stateDir, "d")])),
        "",
      );
    }
  });
});
