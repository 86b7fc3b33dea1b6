import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import {
  askForRun,
  cancelRun,
} from "../../../../../../src/manager/orchestrator/runs/run-requests.ts";
import { completionCondition } from "../../../../../../src/model/releases.ts";
import { progressOf } from "../../../../../../src/platform/deploys/manager/releases/progress.ts";
import { aNode } from "../../../../../support/fakes/builders.ts";
import { ReleaseCluster, step } from "./release-cluster.ts";

const task = { restart: { condition: "RESTART_NONE" as const } };
const asJob = { task, replicatedJob: { totalCompletions: 1 } };

describe("a run that its service has left behind", () => {
  let cluster: ReleaseCluster;
  const job = () => must(cluster.view.byName("service", "shop_job"), "the job");

  beforeEach(() => {
    cluster = new ReleaseCluster();
  });

  for (const [title, image] of [
    ["a rollback", "migrate:2"],
    ["a failed deploy", "bad:2"],
    ["a cancelled deploy", "long:2"],
  ] as const)
    it(`does not spread to a node that joins after ${title} of a global job`, async () => {
      const stack = (version: string) => ({
        services: [step("job", version, { task, globalJob: {} })],
      });
      await cluster.deploy(stack("migrate:1"));
      await cluster.request(stack(image));
      await cluster.run(5);
      if (image === "long:2") await cluster.control.cancelRelease({ stack: "shop", user: "ann" });
      if (image === "migrate:2") await cluster.request({ isRollback: true });
      await cluster.finish();
      await cluster.memory.store.update((tx) => tx.create("node", aNode({ id: "late" })));
      await cluster.run(20);
      assert.deepEqual(cluster.started, ["migrate:1", "migrate:1", image, image, "migrate:1"]);
    });

  it("does not fail Docker's rollback of the job", async () => {
    await cluster.deploy({ services: [step("job", "migrate:1", asJob)] });
    const update = async (change: object) => {
      const { id: serviceId, meta } = job();
      await cluster.control.updateService({ serviceId, version: meta?.version ?? null, ...change });
      await cluster.run(8);
      return (await cluster.control.getService({ ref: serviceId })).service?.updateStatus?.state;
    };
    assert.equal(await update({ spec: step("job", "bad:2", asJob).spec }), "UPDATE_PAUSED");
    assert.equal(await update({ rollback: true }), "UPDATE_COMPLETED");
  });

  it("does not fail `skep env` for another service after a cancel", async () => {
    const stack = (env: string[]) => [
      step("job", "migrate:1", asJob),
      step("web", "web:1", { task: { container: { env } } }, { job: completionCondition }),
    ];
    await cluster.deploy({ services: stack([]) });
    await cluster.memory.store.update((tx) => {
      askForRun(tx, job(), { nowMs: cluster.memory.clock.now() });
      cancelRun(tx, must(tx.byName("service", "shop_job"), "the job"), "ann cancelled it");
    });
    const { state, failure } = await cluster.deploy({
      services: stack(["MODE=a"]),
      keptServices: ["shop_job"],
      origin: { user: "ann", inputs: { basedOn: 1 } },
    });
    assert.deepEqual([state, failure], ["RELEASE_DEPLOYED", null]);
  });

  describe("of a script that has failed a deploy", () => {
    const stack = (image: string, version: number) => ({
      services: [step("job", image, { task }), step("web", `web:${version}`)],
    });

    beforeEach(async () => {
      await cluster.deploy(stack("migrate:1", 1));
      await cluster.deploy(stack("bad:2", 1));
    });

    it("is not reported by the next deploy", async () => {
      const notes = new Set<string>();
      cluster.memory.store.subscribe(() => {
        const release = must(cluster.releases[0], "the release");
        for (const { name, note } of progressOf(release, cluster.view, cluster.memory.clock.now()))
          if (name === "shop_job") notes.add(note);
      });
      const { warnings } = await cluster.request(stack("migrate:3", 3));
      assert.equal((await cluster.finish()).state, "RELEASE_DEPLOYED");
      assert.deepEqual(warnings, []);
      assert.ok(notes.size > 0);
      assert.doesNotMatch([...notes].join(), /exit 1/);
    });

    it("does not excuse another failure", async () => {
      assert.equal((await cluster.deploy(stack("bad:3", 3))).state, "RELEASE_FAILED");
    });
  });

  it("is named by a deploy that removes the service", async () => {
    const web = step("web", "web:1");
    await cluster.deploy({ services: [step("job", "migrate:1", asJob), web] });
    const findings = async () =>
      (await cluster.request({ services: [web], isDryRun: true })).findings?.items.map(
        ({ name }) => name,
      ) ?? [];
    assert.deepEqual(await findings(), []);
    await cluster.memory.store.update((tx) =>
      askForRun(tx, job(), { nowMs: cluster.memory.clock.now() }),
    );
    assert.deepEqual(await findings(), ["run:shop_job"]);
  });
});
