import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { ProblemsJson } from "../../../src/api/wire/problem.ts";
import type { SwarmJson } from "../../../src/api/wire/swarm.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import {
  docker,
  getJson,
  joinSwarm,
  pidsOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { type SyslogRecord, TestRsyslog } from "../../support/programs/rsyslog.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
const counting = "echo early; for i in $(seq 9000); do echo $i; usleep 200000; done";
const inShop = { "com.docker.stack.namespace": "shop" };
const progressFile = ({ host }: TestDaemon) =>
  join(host.stateDir, "d/swarm/worker/log-collector.json");

describe("the swarm's collector of logs, with rsyslogd", function () {
  this.timeout(240_000);
  this.bail(true);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let rsyslog: TestRsyslog;
  let pids: Map<string, number>;

  const create = async (Name: string, script: string, more: object = {}, task: object = {}) => {
    const ContainerSpec = {
      Image: scriptImage.tag,
      Command: ["sh", "-c", script],
      StopSignal: "SIGKILL",
    };
    const spec = { Name, Labels: inShop, TaskTemplate: { ContainerSpec, ...task }, ...more };
    const { status, body } = await manager.api("POST", "/services/create", spec);
    assert.equal(status, 201, JSON.stringify(body));
  };
  const set = (...args: string[]) => skep(manager, "swarm", "update", "--log-collector", ...args);
  const received = (wanted: Partial<SyslogRecord>) =>
    rsyslog
      .records()
      .filter((record: Readonly<Record<string, string>>) =>
        Object.entries(wanted).every(([key, value]) => record[key] === value),
      );
  const arrival = (wanted: Partial<SyslogRecord>) =>
    until(JSON.stringify(wanted), waitMs, () => received(wanted)[0]);
  const problem = (pattern: RegExp) =>
    until(
      `the problems ${pattern}`,
      waitMs,
      async () => {
        const all = await getJson<ProblemsJson>(manager, "/swarm/problems").catch(() => undefined);
        const own = all?.Problems.filter(({ Kind }) =>
          ["log-collector", "no-leader"].includes(Kind),
        );
        return own !== undefined && pattern.test(own.map(({ Text }) => Text).join("\n"));
      },
      500,
    );
  const logsOf = (service: string) => skep(manager, "service", "logs", "--raw", service);

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, spares: 1, images: [scriptImage] });
    [manager, worker] = [cluster.first, must(cluster.spares[0], "the spare")];
    rsyslog = new TestRsyslog(worker.host);
    await rsyslog.start();
    await create("shop_count", counting, { Mode: { Global: {} } });
    await until(
      "the first line",
      waitMs,
      async () => (await logsOf("shop_count")).includes("early"),
      1000,
    );
    pids = pidsOf(await cluster.containersOf("shop_count"));
  });
  after(() => cluster?.destroy());

  it("gets the new lines of a running task, with its stack, service, name and node", async () => {
    await set(`tcp://${worker.host.ip}`, "--dispatcher-heartbeat=60s");
    const { text, ...fields } = await arrival({ service: "shop_count" });
    const [task] = await tasksOf(manager, "shop_count");
    assert.match(text, /^\d+$/);
    assert.deepEqual(fields, {
      input: "tcp",
      stack: "shop",
      service: "shop_count",
      task: `shop_count.${task?.NodeID}.${task?.ID}`,
      node: "h1",
      kind: "stdout",
    });
    assert.ok((await logsOf("shop_count")).includes(`\n${text}\n`));
  });

  it("outlasts updates by other clients, and gets jobs, other drivers and access logs", async () => {
    await docker(manager, "swarm", "update", "--task-history-limit=3");
    const { Spec, Version } = await getJson<SwarmJson>(manager, "/swarm");
    const update = await manager.api("POST", `/swarm/update?version=${Version.Index}`, {
      ...Spec,
      Labels: {},
    });
    assert.equal(update.status, 200);
    const job = { Mode: { ReplicatedJob: {} } };
    const LogDriver = {
      Name: "syslog",
      Options: { "syslog-address": `udp://${worker.host.ip}`, "syslog-format": "rfc5424" },
    };
    await create("shop_none", "echo hidden", job, { LogDriver: { Name: "none" } });
    await create("shop_own", "printf 'no end' >&2", job, { LogDriver });
    await arrival({ input: "udp", text: "no end" });
    await arrival({ input: "tcp", service: "shop_own", kind: "stderr", text: "no end" });
    const Labels = { ...inShop, "skep.routes": "shop.test:80", "skep.access-log": "true" };
    await create("shop_web", "httpd -f", { Labels });
    await until(
      "a request in the access log",
      waitMs,
      async () => {
        await worker.host
          .exec([
            "curl",
            "-km3",
            "--noproxy",
            "*",
            "--resolve",
            `shop.test:443:${manager.host.ip}`,
            "https://shop.test/basket",
          ])
          .catch(() => {});
        return received({ stack: "shop", service: "shop_web", kind: "access" }).some(({ text }) =>
          text.includes("/basket"),
        );
      },
      500,
    );
    await manager.api("DELETE", "/services/shop_web");
  });

  it("is a problem while it is gone, and then gets the lines of a removed job, across a crash", async () => {
    await rsyslog.stop();
    await create("shop_job", "seq 3000", { Mode: { ReplicatedJob: {} } });
    await until(
      "the job's end",
      waitMs,
      async () => (await tasksOf(manager, "shop_job"))[0]?.Status.State === "complete",
    );
    await manager.api("DELETE", "/services/shop_job");
    await until(
      "the job's removal",
      waitMs,
      async () =>
        !JSON.stringify(await getJson(manager, "/containers/json?all=1")).includes("shop_job"),
    );
    await problem(/logs of node h1 wait for the collector tcp:.*ECONNREFUSED/);
    await manager.stop("SIGKILL");
    await manager.start();
    await rsyslog.start();
    await arrival({ service: "shop_job", text: "3000" });
    assert.equal(received({ service: "shop_job" }).length, 3000);
    await problem(/^$/);
  });

  it("is verified over TLS", async () => {
    await set(`tls://${worker.host.ip}`);
    await problem(/certificate/);
    assert.deepEqual(received({ input: "tls" }), []);
    await skep(manager, "swarm", "update", "--log-collector-ca", rsyslog.caFile);
    await arrival({ input: "tls", service: "shop_count" });
    const progress = () =>
      JSON.stringify(JSON.parse(readFileSync(progressFile(manager), "utf8")).logs);
    const before = progress();
    await until("a confirmed batch", waitMs, () => progress() !== before);
  });

  it("gets the logs of a node that joins later", async () => {
    await joinSwarm(worker, "worker", manager);
    await arrival({ node: "h2", service: "shop_count" });
    await problem(/^$/);
  });

  it("takes UDP, and has missed no line of a task that was never restarted", async () => {
    await set(`udp://${worker.host.ip}`);
    await arrival({ input: "udp", node: "h1" });
    const numbers = new Set(
      received({ node: "h1", service: "shop_count" }).map(({ text }) => Number(text)),
    );
    assert.equal(numbers.size, Math.max(...numbers) - Math.min(...numbers) + 1);
    assert.deepEqual(pidsOf(await cluster.containersOf("shop_count")), pids);
    assert.deepEqual(received({ text: "hidden" }), []);
  });

  const onManager = { Placement: { Constraints: ["node.role==manager"] } };
  for (const [name, port, more, task] of [
    ["mesh", 5140, { EndpointSpec: { Ports: [{ TargetPort: 5140, PublishedPort: 5140 }] } }, {}],
    ["host", 5141, {}, { Networks: [{ Target: "host" }] }],
  ] as const) {
    it(`does not get its own output if it is a service with a port of the ${name}`, async () => {
      await create(name, `exec 7>&1; nc -ll -p ${port} -e sh -c 'cat >&7; true'`, more, {
        ...onManager,
        ...task,
      });
      await cluster.converged(name, 1, { timeoutMs: waitMs });
      await set(`tcp://${name === "mesh" ? "127.0.0.1" : manager.host.ip}:${port}`);
      const lines = await until(
        "lines after the note",
        waitMs,
        async () => {
          const text = await logsOf(name);
          return /is not sent, because it listens(.*\n){10}/.test(text) && text.split("\n");
        },
        2000,
      );
      assert.deepEqual(
        lines.filter((line) => line.includes(`service="${name}"`) && !line.includes("is not sent")),
        [],
      );
    });
  }

  it("is removed, and leaves no file", async () => {
    const files = [manager, worker].map(progressFile);
    assert.ok(files.every(existsSync));
    await set("off");
    await until("the end of the files", waitMs, () => !files.some(existsSync));
    await problem(/^$/);
  });
});
