import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import {
  httpGet,
  nodeIdOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { assertAllAnswered, startRequestLoad } from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

const waitMs = 180_000;
// The page hangs while /hang exists, although the server still accepts connections.
const page = `#!/bin/sh
while [ -e /hang ]; do sleep 1; done
printf 'Content-Type: text/plain\\r\\n\\r\\nok'`;
const server =
  "mkdir -p /www/cgi-bin; chmod +x /page; cp /page /www/cgi-bin/index.cgi; exec httpd -f -p 80 -h /www";
const images = [
  { tag: "server:1", cmd: ["sh", "-c", server], files: { page } },
  {
    tag: "client:1",
    cmd: ["sh", "-c", "while nc -w 2 db 80 </dev/null; do sleep 1; done; exit 1"],
  },
];

describe("hosts that return", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;

  const run = (line: string, ...more: string[]) => skep(manager, ...line.split(" "), ...more);
  const create = (line: string, ...more: string[]) =>
    run(
      `service create -d --no-resolve-image --stop-signal SIGKILL --network app --name ${line}`,
      ...more,
    );
  const converged = (name: string, count: number) =>
    cluster.converged(name, count, { timeoutMs: waitMs });
  const eventually = (what: string, check: () => Promise<boolean>) =>
    until(what, waitMs, () => check().catch(() => false), 500);
  const containerOn = async (daemon: TestDaemon, name: string) =>
    must((await cluster.containersOf(name, [daemon]))[0], `a task of ${name}`);
  const untilSpread = (name: string, counts: string) =>
    eventually(`${name} spread as ${counts}`, async () => {
      const found = await Promise.all(
        [manager, worker].map((daemon) => cluster.containersOf(name, [daemon])),
      );
      return found.map(({ length }) => length).join() === counts;
    });
  const boot = async (daemon: TestDaemon) => {
    await daemon.host.boot();
    await daemon.start();
  };

  /** Places new services on one host without a constraint, by pausing the other. */
  async function createAvoiding(host: string, services: Record<string, string[]>): Promise<void> {
    await run(`node update --availability pause ${host}`);
    for (const [name, flags] of Object.entries(services)) await create(name, ...flags, "server:1");
    for (const name of Object.keys(services)) await converged(name, 1);
    await run(`node update --availability active ${host}`);
  }

  beforeEach(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images });
    [manager, worker] = [cluster.first, must(cluster.workers[0], "the worker")];
    await cluster.heartbeatEvery("3s");
    await run("network create --driver overlay app");
  });
  afterEach(() => cluster?.destroy());

  it("displace a replacement only by a task that is healthy, and never its data", async () => {
    const check = ["--health-cmd", "test ! -e /hang", "--health-interval=10m"];
    const anonymous = "--mount=type=volume,target=/data";
    const adopted = {
      checked: check,
      published: ["-p", "8081:80"],
      internal: [],
      reader: [anonymous],
    };
    const replaced = { unhealthy: check, hung: ["-p", "8082:80"], frozen: [], writer: [anonymous] };
    await createAvoiding("h1", {
      ...adopted,
      ...replaced,
      db: [anonymous, "--label=skep.database=true"],
    });
    await create("edge --mode global -p 8083:80", ...check, "server:1");
    await create("pair --replicas 2 -p 8084:80 server:1");
    await Promise.all([converged("edge", 2), converged("pair", 2)]);
    const pidsOn = (daemon: TestDaemon, names: string[]) =>
      Promise.all(names.map(async (name) => (await containerOn(daemon, name)).pid));
    const staying = [...Object.keys(adopted), "db"];
    const originals = await pidsOn(worker, staying);
    const hanging = await pidsOn(worker, ["unhealthy", "hung", "edge", "pair"]);
    const frozen = await containerOn(worker, "frozen");

    await worker.stop();
    for (const pid of hanging) writeFileSync(`/proc/${pid}/root/hang`, "");
    process.kill(frozen.pid, "SIGSTOP");
    const managerId = await nodeIdOf(manager);
    for (const name of Object.keys({ ...adopted, ...replaced })) {
      await eventually(`a replacement of ${name}`, async () =>
        (await tasksOf(manager, name)).some(
          ({ NodeID, Status }) => NodeID === managerId && Status.State === "running",
        ),
      );
    }
    const replacements = await pidsOn(manager, Object.keys(replaced));
    writeFileSync(`/proc/${(await containerOn(manager, "writer")).pid}/root/data/rows`, "1");
    const loads = [8082, 8083, 8084].map((port) =>
      startRequestLoad(`/run/netns/${manager.host.name}`, `http://${manager.host.ip}:${port}/`, 2),
    );

    await worker.start();
    for (const name of staying) await untilSpread(name, "0,1");
    for (const name of Object.keys(replaced)) await untilSpread(name, "1,0");
    await untilSpread("pair", "1,1");
    for (const load of loads) assertAllAnswered(await load.stop());
    assert.deepEqual(await pidsOn(worker, staying), originals);
    assert.deepEqual(await pidsOn(manager, Object.keys(replaced)), replacements);
  });

  it("find a database on its anonymous volume, although the leader never learned of its first write", async () => {
    await createAvoiding("h1", {
      db: ["--mount=type=volume,target=/data", "--label=skep.database=true"],
    });
    const { id, pid } = await containerOn(worker, "db");
    await worker.host.partition();
    await skep(worker, "exec", id, "sh", "-c", "echo first >/data/rows");
    await eventually("the wait for the volume", async () =>
      /is on node h2, which is down/.test(await run("service ps --no-trunc db")),
    );
    await worker.host.heal();
    await converged("db", 1);
    await untilSpread("db", "0,1");
    assert.equal((await containerOn(worker, "db")).pid, pid);
    assert.equal(readFileSync(`/proc/${pid}/root/data/rows`, "utf8"), "first\n");
  });

  for (const [role, dbHost, appHost] of [
    ["only manager", "h1", "h2"],
    ["worker", "h2", "h1"],
  ]) {
    it(`restart an application that used up its attempts while the ${role} with its database was off`, async () => {
      const [victim, survivor] = dbHost === "h1" ? [manager, worker] : [worker, manager];
      await create(`db --constraint node.hostname==${dbHost} server:1`);
      await converged("db", 1);
      await create(
        `app --constraint node.hostname==${appHost} --restart-max-attempts 3 --restart-delay 1s client:1`,
      );
      await converged("app", 1);
      await victim.host.die();
      let ranAtMs = Date.now();
      await eventually("the last attempt", async () => {
        if ((await cluster.containersOf("app", [survivor])).length > 0) ranAtMs = Date.now();
        return Date.now() - ranAtMs > 10_000;
      });
      await boot(victim);
      await untilSpread("db", dbHost === "h1" ? "1,0" : "0,1");
      await eventually("an application that reaches its database", async () => {
        await skep(survivor, "exec", (await containerOn(survivor, "app")).id, "sleep", "8");
        return true;
      });
    });
  }

  for (const isOrderly of [false, true]) {
    it(`run everything as before after all ${isOrderly ? "were shut down" : "have lost power"}`, async () => {
      const reserve = (share: number) => `--reserve-memory=${Math.round(totalmem() * share)}`;
      await createAvoiding("h2", { db: [reserve(0.5), "--mount=source=data,target=/data"] });
      await createAvoiding("h1", { single: ["-p", "8080:80"], internal: [] });
      await create(`web --replicas 4 ${reserve(0.2)} server:1`);
      await create("api --replicas 2 --mount=type=volume,target=/cache server:1");
      await Promise.all([converged("web", 4), converged("api", 2)]);
      writeFileSync(`/proc/${(await containerOn(manager, "db")).pid}/root/data/rows`, "1");

      for (const daemon of [worker, manager]) {
        if (isOrderly) await daemon.stop("SIGPWR");
        await daemon.host.die();
      }
      await boot(manager);
      const url = `http://${manager.host.ip}:8080/`;
      await eventually("the first host's service", async () =>
        Boolean(await httpGet(manager.host, url)),
      );
      await converged("db", 1);
      const load = startRequestLoad(`/run/netns/${manager.host.name}`, url, 5);
      await boot(worker);
      for (const [name, counts] of Object.entries({
        db: "1,0",
        single: "0,1",
        internal: "0,1",
        web: "2,2",
        api: "1,1",
      }))
        await untilSpread(name, counts);
      assertAllAnswered(await load.stop());
      assert.equal(
        readFileSync(`/proc/${(await containerOn(manager, "db")).pid}/root/data/rows`, "utf8"),
        "1",
      );
    });
  }

  it("leave a task where it is if its successor fails on the former host", async () => {
    const lock = join(manager.host.stateDir, "lock");
    mkdirSync(lock);
    const script = "test ! -e /lock/held && exec httpd -f";
    const flags = ["-p", "8080:80", `--mount=type=bind,ro,source=${lock},target=/lock`];
    await createAvoiding("h1", { app: [...flags, "--entrypoint", `sh -c '${script}'`] });
    for (const daemon of [worker, manager]) await daemon.host.die();
    await boot(manager);
    await eventually("a replacement", async () => Boolean(await containerOn(manager, "app")));
    await eventually("a listener", async () =>
      Boolean(await manager.host.exec(["curl", "-s", `${manager.host.ip}:8080`])),
    );
    const { taskId } = await containerOn(manager, "app");
    writeFileSync(join(lock, "held"), "");
    await boot(worker);
    const failures = () =>
      readFileSync(worker.logFile, "utf8").split("non-zero exit (1)").length - 1;
    await until("a failed successor", waitMs, () => failures() > 0);
    await eventually("its removal", async () => (await tasksOf(manager, "app")).length === 2);
    assert.deepEqual([(await converged("app", 1))[0]?.ID, failures()], [taskId, 1]);
  });

  it("give a database its memory back from replicas that were waiting for some", async () => {
    const reserve = `--reserve-memory=${Math.round(totalmem() * 0.6)}`;
    await createAvoiding("h1", { db: [reserve, "--mount=source=data,target=/data"] });
    await create(`web --replicas 2 ${reserve} server:1`);
    await untilSpread("web", "1,0");
    await worker.stop("SIGPWR");
    await worker.host.die();
    await boot(worker);
    await untilSpread("db", "0,1");
    const { pid } = await containerOn(worker, "db");
    process.kill(pid, "SIGKILL");
    await eventually(
      "the next database",
      async () => (await containerOn(worker, "db")).pid !== pid,
    );
    await untilSpread("web", "1,0");
  });
});
