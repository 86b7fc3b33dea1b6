import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { mount, unmount } from "../../../src/base/kernel/linux.ts";
import { readText } from "../../../src/base/read-text.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { lookUpOnce, withLookups } from "../../support/networks/lookup-load.ts";
import { withNameServer } from "../../support/networks/name-server.ts";
import { resolverProcesses } from "../../support/networks/resolver-processes.ts";
import { runSleeper } from "../../support/networks/run-sleeper.ts";
import { until } from "../../support/until.ts";

describe("the DNS resolver process", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;
  let client = 0;
  const pathOf = (name: string) => join(daemon.host.stateDir, name);
  const resolverPid = () => must(resolverProcesses(daemon).resolvers[0], "the resolver");
  const resolves = (name: string) =>
    until(name, 40_000, () => lookUpOnce(client, name, "udp", 300));
  const exits = () =>
    until("no resolver", 30_000, async () => resolverProcesses(daemon).all.length === 0, 300);

  before(async () => {
    cluster = await TestCluster.create({
      managers: 0,
      spares: 1,
      images: [scriptImage],
      daemonArgs: ["--dns=127.0.0.1"],
      async prepare(made) {
        daemon = made;
        mkdirSync(pathOf("x/dns"), { recursive: true });
        mount("tmpfs", pathOf("x/dns"), "tmpfs", 0, "size=256k");
      },
    });
    await daemon.api("POST", "/networks/create", { Name: "app" });
  });

  after(() => cluster?.destroy());

  it("starts with the first container, whose name resolves at once", async () => {
    assert.deepEqual(resolverProcesses(daemon).all, []);
    client = await runSleeper(daemon, "client", "app", ["127.0.0.1"]);
    assert.ok(await lookUpOnce(client, "client"));
    const score = (pid?: number) => readText(`/proc/${pid}/oom_score_adj`);
    assert.equal(score(resolverPid()), score(daemon.pid));
  });

  it("goes on while the daemon is killed and started, also with the container's own server", async () => {
    const before = resolverPid();
    await withNameServer({ pid: client, listen: "127.0.0.1", answer: "192.0.2.1" }, () =>
      withLookups({ pids: [client], names: ["client", "n*.test"] }, async () => {
        await daemon.stop("SIGKILL");
        await pause(5_000);
        await daemon.start();
      }),
    );
    assert.equal(resolverPid(), before);
  });

  it("is restarted without a daemon if it dies or hangs", async () => {
    await daemon.stop();
    for (const signal of ["SIGKILL", "SIGSTOP"]) {
      const before = resolverPid();
      process.kill(before, signal);
      await resolves("client");
      assert.ok(await lookUpOnce(client, "client", "tcp"));
      assert.notEqual(resolverPid(), before);
    }
  });

  it("is started by the next daemon if its supervisor has died too", async () => {
    const { supervisors, resolvers } = resolverProcesses(daemon);
    for (const pid of [...supervisors, ...resolvers]) process.kill(pid, "SIGKILL");
    await daemon.start();
    await resolves("client");
  });

  it("does not block the daemon while it hangs, and gets the changes later", async () => {
    const frozen = resolverPid();
    process.kill(frozen, "SIGSTOP");
    assert.equal((await daemon.api("POST", "/containers/client/rename?name=renamed")).status, 204);
    assert.equal(resolverPid(), frozen);
    await resolves("renamed");
  });

  it("is replaced without a lost query if only its supervisor dies", async () => {
    const before = resolverPid();
    await withLookups({ pids: [client], names: ["renamed"] }, async () => {
      process.kill(must(resolverProcesses(daemon).supervisors[0], "the supervisor"), "SIGKILL");
      await until(
        "its end",
        30_000,
        async () => !resolverProcesses(daemon).all.includes(before),
        300,
      );
    });
    assert.equal(resolverProcesses(daemon).supervisors.length, 1);
  });

  it("learns new names and restarts on a full disk", async () => {
    assert.throws(() => writeFileSync(pathOf("x/dns/filler"), Buffer.alloc(1 << 20)), /ENOSPC/);
    await runSleeper(daemon, "late", "app");
    assert.ok(await lookUpOnce(client, "late"));
    process.kill(resolverPid(), "SIGKILL");
    await resolves("late");
  });

  it("exits after the last container", async () => {
    for (const name of ["renamed", "late"])
      await daemon.api("DELETE", `/containers/${name}?force=1`);
    await exits();
  });

  it("exits without a daemon once its sandboxes are unmounted", async () => {
    await runSleeper(daemon, "last", "app");
    await daemon.stop();
    const { stdout } = await tryCommand("findmnt", ["-rn", "-t", "nsfs", "-o", "TARGET"]);
    for (const path of stdout.split("\n")) if (path.startsWith(pathOf("x/"))) unmount(path);
    await exits();
  });
});

describe("the DNS resolver process without --dns", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let file = "";

  after(() => cluster?.destroy());

  it("follows the host's resolv.conf without a daemon", async () => {
    cluster = await TestCluster.create({
      managers: 0,
      spares: 1,
      images: [scriptImage],
      async prepare(daemon) {
        mkdirSync(daemon.host.stateDir, { recursive: true });
        file = join(daemon.host.stateDir, "resolv.conf");
        writeFileSync(file, "nameserver 127.0.0.1\n");
        daemon.prefix = [
          "unshare",
          "-m",
          "sh",
          "-c",
          'mount --bind "$0" /etc/resolv.conf && exec "$@"',
          file,
        ];
      },
    });
    const daemon = must(cluster.spares[0], "the daemon");
    const client = await runSleeper(daemon, "client", "bridge");
    const server = {
      pid: must(daemon.pid, "its process"),
      listen: "127.0.0.2",
      answer: "192.0.2.2",
    };
    await withNameServer(server, async () => {
      await daemon.stop();
      assert.equal(await lookUpOnce(client, "a.test"), undefined);
      writeFileSync(file, "nameserver 127.0.0.2\n");
      assert.equal(await lookUpOnce(client, "a.test"), server.answer);
    });
  });
});
