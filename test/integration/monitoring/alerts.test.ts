import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { FailureJson, ProblemsJson, WebhookJson } from "../../../src/api/wire/problem.ts";
import { must } from "../../../src/base/assert.ts";
import {
  getJson,
  httpGet,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const image = { tag: "alerts:1", env: ["PATH=/bin"] };

describe("problems, the webhook and records of failures", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let receiver: ChildProcess;
  let hangFile: string;
  const messages: string[] = [];

  const create = async (Name: string, script: string, more: object = {}, task: object = {}) => {
    const ContainerSpec = {
      Image: image.tag,
      Command: ["/bin/sh", "-c", script],
      StopSignal: "KILL",
    };
    const TaskTemplate = { ContainerSpec, Networks: [{ Target: "host" }], ...task };
    const made = await cluster.first.api("POST", "/services/create", {
      Name,
      TaskTemplate,
      ...more,
    });
    assert.equal(made.status, 201, JSON.stringify(made.body));
  };
  const untilKinds = (daemon: TestDaemon, want: string) =>
    until(
      `the problems "${want}"`,
      90_000,
      async () => {
        const { Problems } = await getJson<ProblemsJson>(daemon, "/swarm/problems");
        return Problems.map(({ Kind }) => Kind).join() === want;
      },
      250,
    );
  const told = (pattern: RegExp) => messages.filter((message) => pattern.test(message));
  const untilTold = (pattern: RegExp) =>
    until(`a message ${pattern}`, 90_000, () => told(pattern)[0]);

  before(async () => {
    const daemonArgs = ["--metrics-addr", "127.0.0.1:9323"];
    cluster = await TestCluster.create({ managers: 3, images: [image], daemonArgs });
    const { host } = cluster.first;
    hangFile = join(host.stateDir, "hang");
    const main = fileURLToPath(
      new URL("../../support/programs/webhook-receiver-main.js", import.meta.url),
    );
    receiver = host.spawn(process.execPath, [main, host.ip, "8099", "/hooks/hush", hangFile], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    createInterface(must(receiver.stdout, "its output")).on("line", (line) =>
      messages.push(JSON.parse(line)),
    );
    await untilTold(/^listening$/);
  });
  after(async () => {
    receiver?.kill();
    await cluster?.destroy();
  });

  it("call a heartbeat URL without a webhook, and list its failure", async () => {
    const follower = must(cluster.managers[1], "a follower");
    const url = `http://${cluster.first.host.ip}:8099/hooks/hush`;
    const webhook = (...args: string[]) => skep(follower, "swarm", "webhook", ...args);
    await webhook("set", "--after=2s", "--heartbeat", `${url}-wrong`);
    await untilKinds(follower, "heartbeat");
    assert.match(await webhook("show"), /Heartbeat failed.*404: check its URL$/m);
    await webhook("set", "--heartbeat", url);
    await untilTold(/^beat$/);
    await untilKinds(follower, "");
    assert.match(await webhook("test"), /^\S+ has taken the heartbeat/);
    assert.match(await webhook("set", "--heartbeat=off"), /no heartbeat now/);
    assert.equal((await follower.api("GET", "/swarm/webhook")).status, 404);
  });

  it("send a test message, and say why one is refused", async () => {
    const follower = must(cluster.managers[1], "a follower");
    const url = `http://${cluster.first.host.ip}:8099/hooks/hush`;
    await follower.api("POST", "/swarm/webhook", { URL: `${url}-wrong` });
    assert.deepEqual((await follower.api("POST", "/swarm/webhook/test")).body, {
      message:
        "the webhook took no message: it answered with HTTP status 404: check its URL and its kind",
    });
    await skep(follower, "swarm", "webhook", "set", "--after=2s", "--name=shop", url);
    await skep(follower, "swarm", "webhook", "test");
    assert.match(await untilTold(/test/), /^shop: this is a test/);
  });

  it("show a crash loop, but no finished job, while the webhook hangs", async () => {
    writeFileSync(hangFile, "");
    await cluster.first.skep("swarm", "update", "--task-history-limit=3");
    await create("once", "true", { Mode: { ReplicatedJob: {} } });
    await create("crash", "echo I am $HOSTNAME >&2; exit 3", {}, { RestartPolicy: { Delay: 2e9 } });
    await untilKinds(cluster.first, "crash-loop,webhook");
    const { Error: error } = await getJson<WebhookJson>(cluster.first, "/swarm/webhook");
    assert.equal(error, "it did not answer within 10 seconds");
    rmSync(hangFile);
    await untilTold(/PROBLEM: service crash keeps failing.*non-zero exit \(3\)/);
    await untilKinds(cluster.first, "crash-loop");
    const top = await skep(cluster.first, "top", "--format", "{{.Name}} {{.State}}");
    // The rows are sorted by CPU use, and either service may have used more.
    assert.deepEqual(top.trim().split("\n").sort(), ["crash crashing", "once completed"]);
    const metrics = await httpGet(
      must(cluster.managers[1], "a follower").host,
      "http://127.0.0.1:9323/metrics",
    );
    assert.match(
      metrics,
      /^skep_problem\{kind="crash-loop",object="service",name="crash",stack=""\} 1$/m,
    );
  });

  it("keep the first failure's log after its task is gone", async () => {
    const [first] = await getJson<FailureJson[]>(cluster.first, "/services/crash/failures");
    await until("the first task's removal", 60_000, async () =>
      (await tasksOf(cluster.first, "crash")).every(({ ID }) => ID !== first?.TaskID),
    );
    assert.match(
      await skep(cluster.first, "service", "failures", "crash"),
      /exit \(3\)\n.*crash\.1.*\n {2}\| I am \w+/,
    );
    const events = await skep(
      cluster.first,
      "events",
      "--since=1h",
      "--until=0s",
      "--filter=event=fail",
    );
    assert.match(
      events,
      new RegExp(`service fail .*cause=task: non-zero exit \\(3\\).*${first?.TaskID}`),
    );
  });

  it("are told once across a change of leader, and so is their end", async () => {
    const leader = await cluster.leader();
    const other = cluster.otherManager(leader);
    await leader.stop("SIGKILL");
    await untilTold(/(PROBLEM:|↳) the quorum is at risk: 2 of 3/);
    assert.ok((await getJson<FailureJson[]>(other, "/services/crash/failures"))[0]?.Log[0]);
    await other.api("DELETE", "/services/crash");
    await untilTold(/OVER: service crash/);
    assert.deepEqual(
      [told(/PROBLEM: service crash/).length, told(/OVER: service crash/).length],
      [1, 1],
    );
  });

  it("say that there is no leader", async () => {
    const [last, ...others] = cluster.managers.filter(({ pid }) => pid !== undefined);
    for (const daemon of others) await daemon.stop("SIGKILL");
    await untilTold(/PROBLEM: as manager \w+ sees it, the swarm has no leader/);
    const { exitCode, stdout } = await must(last, "the last manager").skep("status");
    assert.match(
      stdout,
      /^no-leader +critical .*the swarm has no leader.*2 of the managers.*--force-new-cluster/ms,
    );
    assert.equal(exitCode, 1);
    for (const { logFile } of cluster.managers)
      assert.doesNotMatch(readFileSync(logFile, "utf8"), /hush/);
  });
});
