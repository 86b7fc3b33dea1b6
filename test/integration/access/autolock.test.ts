import assert from "node:assert/strict";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import {
  docker,
  failed,
  httpGet,
  joinSwarm,
  nodeIdOf,
  nodesOf,
  pidsOf,
  skep,
  swarmInfo,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { everyFile } from "../../support/folders.ts";
import { webImage } from "../../support/images/web-image.ts";
import { hasDocker } from "../../support/programs/docker-on-path.ts";
import { until } from "../../support/until.ts";

const keyForm = /SWMKEY-1-[A-Za-z0-9+/]{43}/;
const lockedText =
  'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.';
const secret = "wholly-unusual-secret-value";
/** Uses the docker CLI if it is installed, to test its messages and calls. */
const cli = hasDocker ? docker : skep;

describe(`autolock${hasDocker ? "" : " (without the stock docker CLI: there is none here)"}`, function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let second: TestDaemon;
  let third: TestDaemon;
  let key = "";

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, spares: 1, images: [webImage("1")] });
    second = must(cluster.managers[1], "the second manager");
    third = must(cluster.managers[2], "the third manager");
    await cluster.first.host.exec(["sh", "-c", `echo -n ${secret} > ${secretPath()}`]);
    await skep(cluster.first, "secret", "create", "top", secretPath());
    await skep(cluster.first, "network", "create", "-d", "overlay", "back");
    const create = "service create -d --name web --mode global --network back -p 8080:80";
    await skep(cluster.first, ...create.split(" "), "--secret", "top", "skep-web:1");
    await cluster.converged("web", 3);
  });

  after(() => cluster?.destroy());

  it("never has secrets or the CA's key on disk unencrypted, whether it is on or off", () => {
    for (const daemon of cluster.managers) {
      const text = everyFile(join(daemon.host.stateDir, "d", "swarm", "raft"));
      assert.ok(text.length > 1_000);
      assert.ok(!text.includes(secret));
      assert.ok(!text.includes("PRIVATE KEY"));
    }
  });

  it("returns the key when it is turned on, and locks every manager's files", async () => {
    const output = await cli(cluster.first, "swarm", "update", "--autolock=true");
    key = must(keyForm.exec(output)?.[0], "the unlock key in the output");
    for (const daemon of cluster.managers) {
      assert.equal((await cli(daemon, "swarm", "unlock-key", "-q")).trim(), key);
      await untilLocked(daemon);
    }
  });

  it("leaves a restarted manager locked, with Docker's message, while its containers keep running", async () => {
    const before = pidsOf(await cluster.containersOf("web", [second]));
    await restart(second);
    assert.equal((await swarmInfo(second)).LocalNodeState, "locked");
    assert.equal((await swarmInfo(second)).ControlAvailable, false);
    const calls = [
      { method: "GET", path: "/nodes", status: 503, want: lockedText },
      { method: "GET", path: "/swarm/unlockkey", status: 503, want: lockedText },
      { method: "POST", path: "/services/create", status: 503, want: lockedText },
      { method: "POST", path: "/swarm/init", status: 503, want: /already part of a swarm/ },
      { method: "POST", path: "/swarm/leave", status: 503, want: /encrypted and locked/ },
    ];
    for (const { method, path, status, want } of calls) {
      const answer = await second.api(method, path, method === "POST" ? {} : undefined);
      const { message } = answer.body as { message: string };
      assert.equal(answer.status, status, `${method} ${path}: ${message}`);
      if (typeof want === "string") assert.equal(message, want);
      else assert.match(message, want);
    }
    assert.match(failed("node ls", await runCli(second, "node", "ls")), /needs to be unlocked/);
    const { id, pid } = must((await cluster.containersOf("web", [second]))[0], "its container");
    assert.equal(before.size, 1);
    assert.deepEqual([...before.values()], [pid]);
    assert.equal(await httpGet(second.host, `http://${second.host.ip}:8080/`), "1\n");
    assert.equal(await httpGet(pid, "http://127.0.0.1/"), "1\n");
    const asked = await second.skep("exec", id, "nslookup", "tasks.web");
    assert.equal(asked.exitCode, 0, asked.stdout + asked.stderr);
  });

  it("refuses wrong keys, accepts the key with which the manager was locked, and then uses a newer one", async () => {
    const output = await cli(cluster.first, "swarm", "unlock-key", "--rotate");
    const newer = must(keyForm.exec(output)?.[0], "the new key");
    assert.notEqual(newer, key);
    assert.match(failed("unlock", await unlock(second, "SWMKEY-2-x")), /invalid key string/);
    const refused = failed("unlock", await unlock(second, newer));
    assert.match(refused, /swarm could not be unlocked: invalid key provided/);
    assert.equal((await second.api("POST", "/swarm/unlock", { UnlockKey: newer })).status, 401);
    await unlocked(second, key);
    assert.match(failed("unlock", await unlock(second, key)), /swarm is not locked/);
    assert.equal((await second.api("POST", "/swarm/unlock", { UnlockKey: key })).status, 409);
    key = newer;
    await until("the newer key is taken over", 10_000, async () => {
      return (await cli(second, "swarm", "unlock-key", "-q")).trim() === newer;
    });
    await untilReady();
    await restart(second);
    await unlocked(second, newer);
    await untilReady();
  });

  it("replaces the tasks of a locked manager, and keeps only the originals after it is unlocked", async () => {
    await skep(
      cluster.first,
      ..."service create -d --name moved --replicas 3 skep-web:1".split(" "),
    );
    await cluster.converged("moved", 3);
    const id = await nodeIdOf(second);
    const before = await cluster.containersOf("moved", [second]);
    assert.equal(before.length, 1);
    await restart(second);
    await until("the locked node is down", 40_000, async () => {
      const node = (await nodesOf(cluster.first)).find(({ ID }) => ID === id);
      return node?.Status.State === "down";
    });
    await until("three tasks elsewhere", 30_000, async () => {
      const tasks = await tasksOf(cluster.first, "moved");
      const running = tasks.filter(
        ({ NodeID, Status, DesiredState }) =>
          NodeID !== id && Status.State === "running" && DesiredState === "running",
      );
      return running.length === 3;
    });
    // The locked manager cannot stop the container, which keeps answering.
    assert.deepEqual(pidsOf(await cluster.containersOf("moved", [second])), pidsOf(before));
    await unlocked(second, key);
    await until("the replacement is gone", 30_000, async () => {
      return (await cluster.containersOf("moved").catch(() => [])).length === 3;
    });
    assert.deepEqual(pidsOf(await cluster.containersOf("moved", [second])), pidsOf(before));
    await skep(cluster.first, "service", "rm", "moved");
    await untilReady();
    await cluster.converged("web", 3);
  });

  it("keeps the state when all managers restart and are unlocked one after another", async () => {
    await cluster.heartbeatEvery("20s");
    const before = pidsOf(await cluster.containersOf("web"));
    await Promise.all(cluster.managers.map((daemon) => daemon.stop("SIGKILL")));
    await Promise.all(cluster.managers.map((daemon) => daemon.start()));
    for (const daemon of cluster.managers) {
      assert.equal((await swarmInfo(daemon)).LocalNodeState, "locked");
      await unlocked(daemon, key);
    }
    await untilReady();
    await cluster.converged("web", 3);
    assert.deepEqual(pidsOf(await cluster.containersOf("web")), before);
  });

  it("locks a manager that joins later, and unlocks the files of a manager that becomes a worker", async () => {
    const spare = must(cluster.spares[0], "a spare node");
    await joinSwarm(spare, "manager", cluster.first);
    await untilLocked(spare);
    await until("the new manager is reachable", 20_000, async () => (await reachable()) === 4);
    const id = await nodeIdOf(spare);
    await skep(cluster.first, "node", "demote", id);
    await until("its files are open", 20_000, () => !isLocked(spare));
    await spare.stop();
    await spare.start();
    assert.equal((await swarmInfo(spare)).LocalNodeState, "active");
  });

  it("unlocks all files when it is turned off, and lets only root read them", async () => {
    const output = await cli(cluster.first, "swarm", "update", "--autolock=false");
    assert.doesNotMatch(output, keyForm);
    for (const daemon of cluster.managers) {
      await until(`${daemon.host.name} is open`, 10_000, () => !isLocked(daemon));
      for (const name of ["swarm-node.key", "swarm-data-keys.json"]) {
        assert.equal(statSync(certificate(daemon, name)).mode & 0o777, 0o600);
      }
    }
    assert.match(
      failed("unlock-key", await runCli(third, "swarm", "unlock-key")),
      /no unlock key is set/,
    );
    await restart(third);
    await untilReady();
    assert.equal((await swarmInfo(third)).LocalNodeState, "active");
  });

  it("can be turned on by init, and lets a locked manager leave with --force", async () => {
    const alone = must(cluster.spares[0], "a spare node");
    await skep(alone, "swarm", "leave", "--force");
    const output = await cli(
      alone,
      ...["swarm", "init", "--autolock", "--advertise-addr", alone.host.ip],
    );
    const ownKey = must(keyForm.exec(output)?.[0], "the unlock key in the output");
    await untilLocked(alone);
    await restart(alone);
    await unlocked(alone, ownKey);
    await restart(alone);
    assert.match(failed("leave", await runCli(alone, "swarm", "leave")), /encrypted and locked/);
    await cli(alone, "swarm", "leave", "--force");
    assert.equal((await swarmInfo(alone)).LocalNodeState, "inactive");
  });

  function secretPath(): string {
    return join(cluster.first.host.stateDir, "secret.txt");
  }

  async function reachable(): Promise<number> {
    const nodes = await nodesOf(cluster.first).catch(() => []);
    return nodes.filter(({ ManagerStatus }) => ManagerStatus?.Reachability === "reachable").length;
  }

  async function untilReady(): Promise<void> {
    await until("all managers take part", 30_000, async () => (await reachable()) === 3);
  }
});

async function restart(daemon: TestDaemon): Promise<void> {
  await daemon.stop("SIGKILL");
  await daemon.start();
}

function runCli(daemon: TestDaemon, ...args: string[]) {
  return hasDocker ? daemon.docker(...args) : daemon.skep(...args);
}

/** Unlocks the manager by the CLI, which reads the key from standard input. */
async function unlock(daemon: TestDaemon, key: string) {
  const [file, ...first] = hasDocker ? ["docker"] : [process.execPath, binaries.skep];
  return await tryCommand(
    must(file, "a CLI"),
    [...first, "-H", `unix://${daemon.socket}`, "swarm", "unlock"],
    { input: `${key}\n`, timeoutMs: 60_000 },
  );
}

async function unlocked(daemon: TestDaemon, key: string): Promise<void> {
  const { exitCode, stdout, stderr } = await unlock(daemon, key);
  assert.equal(exitCode, 0, stdout + stderr);
  assert.equal((await swarmInfo(daemon)).LocalNodeState, "active");
}

function certificate(daemon: TestDaemon, name: string): string {
  return join(daemon.host.stateDir, "d", "swarm", "certificates", name);
}

function isLocked(daemon: TestDaemon): boolean {
  const key = readFileSync(certificate(daemon, "swarm-node.key"), "utf8");
  return key.includes("ENCRYPTED");
}

async function untilLocked(daemon: TestDaemon): Promise<void> {
  await until(`the files of ${daemon.host.name} are locked`, 10_000, () => {
    const keys = readFileSync(certificate(daemon, "swarm-data-keys.json"), "utf8");
    return isLocked(daemon) && keys.includes('"locked"');
  });
}
