import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { must } from "../../../src/base/assert.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { frames } from "../../../src/client/connection/frames.ts";
import {
  createScriptService,
  scriptImage,
  setVersion,
} from "../../support/cluster/script-service.ts";
import {
  failed,
  getJson,
  serviceOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

describe("skep service exec, pause and resume, from a follower to a worker", function () {
  this.timeout(120_000);
  const Mode = { Replicated: { Replicas: 2 } };
  let cluster: TestCluster;
  let follower: TestDaemon;
  let worker: TestDaemon;
  let task: { taskId: string; id: string };

  before(async () => {
    cluster = await TestCluster.create({ managers: 2, workers: 1, images: [scriptImage] });
    follower = must(cluster.managers[1], "a follower");
    worker = must(cluster.workers[0], "a worker");
    await createScriptService(follower, "web", "exec sleep 1000", { Mode });
    await cluster.converged("web", 2);
    task = must((await cluster.containersOf("web"))[0], "a task");
  });

  after(() => cluster?.destroy());

  async function start(script: string, Tty = false) {
    const client = new ApiClient(`unix://${follower.socket}`);
    const body = {
      Cmd: ["sh", "-c", script],
      Tty,
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
    };
    const { Id } = await client.post<{ Id: string }>(`/tasks/${task.taskId}/exec`, { body });
    return { Id, ...(await client.hijack(`/exec/${Id}/start`, { Tty })) };
  }

  it("runs a command in a slot, with its flags, both outputs and its exit code", async () => {
    const script = "echo $(hostname) $A $(whoami) $PWD; echo oops >&2; exit 7";
    const { stdout, stderr, exitCode } = await follower.skep(
      ..."service exec -e A=1 -u web -w /tmp web.2 sh -c".split(" "),
      script,
    );
    assert.deepEqual([stdout, stderr, exitCode], ["slot2 1 web /tmp\n", "oops\n", 7]);
  });

  it("does not take a command's own 127 for a missing shell", async () => {
    const { stderr, exitCode } = await follower.skep(
      "service",
      "exec",
      "web",
      "sh",
      "-c",
      "exit 127",
    );
    assert.deepEqual([stderr, exitCode], ["", 127]);
  });

  it("passes binary data both ways", async () => {
    const sent = randomBytes(3_000_000);
    const { input, output } = await start("cat");
    input.end(sent);
    const chunks: Buffer[] = [];
    for await (const { data } of frames(output, false)) chunks.push(data);
    assert.ok(Buffer.concat(chunks).equals(sent));
  });

  it("keeps the node working while a terminal does not read its input", async () => {
    const script = "stty -echo; echo ready; until test -e /tmp/go; do usleep 50000; done; wc -l";
    const { input, output } = await start(script, true);
    await once(output, "readable");
    input.end(`${"a".repeat(99)}\n`.repeat(3456));
    await skep(follower, "service", "exec", task.taskId, "touch", "/tmp/go");
    assert.match(await text(output), /3456/);
  });

  it("says why a command cannot run", async () => {
    const refusal = async (daemon: TestDaemon, line: string) =>
      failed(line, await daemon.skep("service", "exec", ...line.split(" ")));
    assert.match(await refusal(follower, "wbe ls"), /no such task or service: wbe/);
    assert.match(await refusal(follower, "web.9 ls"), /web\.9 has no running task/);
    assert.match(await refusal(cluster.first, `${task.taskId} nothing`), /not found/);
    assert.match(await refusal(follower, "-u stranger web ls"), /stranger/);
    assert.match(await refusal(worker, `web.1.${task.taskId} ls`), /not a swarm manager/);
  });

  it("kills a silent command whose caller has left", async () => {
    const { output } = await start("echo started; exec sleep 1000");
    await once(output, "data");
    output.destroy();
    await until("only the task's own process", 30_000, async () => {
      const { Processes } = await getJson<{ Processes: unknown[] }>(
        worker,
        `/containers/${task.id}/top`,
      );
      return Processes.length === 1;
    });
  });

  it("resumes an update that a failure has paused, in the slot that failed", async () => {
    await createScriptService(follower, "shaky", 'test -z "$VERSION" && exec sleep 1000', {
      Mode,
      UpdateConfig: { Parallelism: 1, Delay: 1e9, MaxFailureRatio: 0, Order: "stop-first" },
    });
    await cluster.converged("shaky", 2);
    assert.match(
      failed("pause", await follower.skep("service", "pause", "shaky")),
      /no update in progress/,
    );
    await setVersion(follower, "shaky", "2");
    await until(
      "the pause",
      30_000,
      async () => (await serviceOf(follower, "shaky")).UpdateStatus?.State === "paused",
    );
    assert.match(
      failed("resume", await follower.skep("service", "resume", "shaky")),
      /update paused/,
    );
    const crashed = (await tasksOf(follower, "shaky")).filter(
      ({ Status }) => Status.State === "failed",
    );
    assert.deepEqual(
      crashed.map(({ Slot }) => Slot),
      [1, 1],
    );
  });

  it("reports a node that dies under a command", async () => {
    const { Id, output } = await start("echo started; cat");
    await once(output, "readable");
    await worker.stop("SIGKILL");
    assert.match(
      await text(output),
      /The outcome of the command is unknown: .*connection to .*node .*was lost/,
    );
    assert.equal((await getJson<{ ExitCode: number }>(follower, `/exec/${Id}/json`)).ExitCode, 255);
  });
});
