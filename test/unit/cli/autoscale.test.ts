import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import { applyAction } from "../../../src/manager/orchestrator/apply-action.ts";
import { failUpdate } from "../../../src/manager/orchestrator/update-status.ts";
import { desiredReplicas } from "../../../src/model/service-mode.ts";
import { previewRollback } from "../../../src/operations/services/revisions.ts";
import { applyScaleDecision } from "../../../src/platform/monitoring/manager/autoscaler/scale-service.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { aSession } from "../../support/fakes/session.ts";
import { tempFolder } from "../../support/folders.ts";

describe("commands for autoscaled services", () => {
  let daemon: ControlDaemon;
  const folder = tempFolder("autoscale");

  before(async () => {
    daemon = await ControlDaemon.start();
  });
  after(() => daemon.stop());

  it("start at min, and leave the replicas to the autoscaler until it is off", async () => {
    await skep("service create -d --name a --autoscale min=2,max=20,cpu=70 busybox");
    assert.equal(replicas("a"), 2);
    await autoscale("a", 7);
    assert.match(await skep("service ps a"), /2 -> 7, .* ago: high load/);
    assert.equal(await skep("service ps -q a"), "");
    assert.match(await skep("service scale a=3"), /is autoscaled.*--autoscale off/);
    await skep("service update -d --autoscale max=5,cpu=70 a");
    assert.equal(replicas("a"), 5);
    await skep("service update -d --autoscale off --replicas 9 a");
    assert.equal(replicas("a"), 9);
  });

  it("roll back the user's last change, but not the replicas", async () => {
    const env = (): unknown => service("b").spec?.task?.container?.env;
    await skep("service create -d --name b --autoscale max=20,cpu=70 busybox");
    await skep("service update -d --env-add A=1 b");
    await autoscale("b", 7);
    const session = aSession({ client: new ApiClient(daemon.address) });
    const { diff } = await previewRollback(session, "b", undefined);
    assert.equal(diff.trim(), '- environment.A: "1"');
    await skep("service rollback -d b");
    assert.deepEqual([env(), replicas("b")], [[], 7]);
    await autoscale("b", 9);
    const rollBack = failUpdate(
      { ...service("b"), updateStatus: null },
      "ROLLBACK_UPDATE",
      { taskId: "task1", atMs: 0 },
      0,
    );
    await daemon.memory.store.update((tx) => applyAction(tx, rollBack, 0));
    assert.deepEqual([env(), replicas("b")], [["A=1"], 9]);
  });

  it("keep the replicas when a stack is deployed again", async () => {
    await deploy(
      `deploy: {replicas: 3, x-autoscale: {cpu: 70, max: "\${UNSET_MAX:-9}", up_step: 2}}`,
    );
    assert.equal(replicas("s_web"), 3);
    await autoscale("s_web", 7);
    assert.match(await deploy('x-autoscale: "max=9,cpu=70,up-step=2"'), /s_web is up to date/);
    assert.match(
      await deploy("x-autoscale: {max: 9, window: [08:00-09:00/2, 10:00-11:00/3]}"),
      /Updating/,
    );
    assert.equal(replicas("s_web"), 7);
  });

  for (const [fields, want] of [
    ["x-autoscale: {min: 5, max: 2, cpu: 70}", /stack.yml:1:.*min=5 is greater than max=2/],
    ["x-autoscale: {max: 2, memory: 70}", /needs memory in deploy.resources/],
    ["x-autoscale: {max: 2, cpus: 70}", /did you mean cpu\?/],
    ["x-autoscale: {max: 2, cpu: 70}, deploy: {mode: global}", /no meaning in mode global/],
  ] as const) {
    it(`refuse ${fields}`, async () => assert.match(await deploy(fields), want));
  }

  for (const [flags, want] of [
    ["--label skep.autoscale=min=5,max=2,cpu=70", /min=5 is greater than max=2/],
    ["--mode global --autoscale max=2,cpu=70", /only replicated services/],
    ["--mode replicated-job --autoscale max=2,cpu=70", /only replicated services/],
    ["--autoscale max=2,memory=70", /reservation or limit; set one/],
    ["--network host --autoscale max=2,connections=70", /cannot be counted/],
    ["--autoscale max=2,requests=70", /only the requests of routes are counted/],
    ["--limit-cpu 1 --autoscale max=2,cpu=95", /WARNING: cpu will never scale/],
    ["--autoscale max=2,query=up,query-target=1", /WARNING: the swarm has no Prometheus/],
  ] as const) {
    it(`object to ${flags}`, async () =>
      assert.match(await skep(`service create -d ${flags} busybox`), want));
  }

  async function skep(line: string): Promise<string> {
    return (await daemon.skep(...line.split(" "))).output;
  }

  async function deploy(fields: string): Promise<string> {
    const file = join(folder, "stack.yml");
    writeFileSync(file, `services: {web: {image: busybox, ${fields}}}`);
    return await skep(`stack deploy -d --resolve-image never -c ${file} s`);
  }

  function service(name: string): Service {
    return must(daemon.memory.store.view().byName("service", name), name);
  }

  function replicas(name: string): number {
    return desiredReplicas(service(name));
  }

  async function autoscale(name: string, count: number): Promise<void> {
    const { store, clock } = daemon.memory;
    const decision = { replicas: count, reason: "high load", history: [] };
    await store.update((tx) =>
      tx.update("service", applyScaleDecision(service(name), decision, clock.now())),
    );
  }
});
