import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { currentRevisionOf, specAfterRollback } from "../../../../src/model/specs/revisions.ts";
import { LeaderLoops } from "../../../support/fakes/leader-loops.ts";
import { specWith } from "../../../support/raft/toy-cluster.ts";

describe("the outcome of a rollout on the leader", () => {
  let leader: LeaderLoops;
  beforeEach(() => {
    leader = new LeaderLoops(1);
  });
  afterEach(() => leader.stop());

  const service = () => must(leader.memory.store.view().get("service", "web"), "the service");
  const outcome = () => currentRevisionOf(service()).outcome;
  const deploy = (image: string, replicas = 1) =>
    leader.deploy("web", specWith(image, { replicated: { replicas } }));

  async function pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await leader.settle();
      await leader.memory.clock.run(800);
    }
  }

  it("is recorded after the monitor period, also by a new leader", async () => {
    await deploy("v1");
    await pass(1);
    assert.equal(outcome(), "REVISION_OPEN");
    await leader.stop();
    leader.start();
    await leader.memory.clock.run(6_000);
    assert.equal(outcome(), "REVISION_COMPLETED");
  });

  it("decides whether a rollback undoes a scaling", async () => {
    const target = () => {
      const spec = specAfterRollback(service());
      return `${spec?.task?.container?.image}x${spec?.replicated?.replicas}`;
    };
    for (const image of ["v1", "v2"]) {
      await deploy(image);
      await pass(10);
    }
    leader.behaviours.set("v2", "fails");
    await deploy("v2", 2);
    assert.equal(target(), "v2x1");
    await pass(2);
    assert.equal(target(), "v1x2");
  });

  it("stays failed when the cause of a pause has gone, until a person acts", async () => {
    await deploy("v1");
    await pass(10);
    leader.behaviours.set("v1", "fails").set("v2", "fails");
    await deploy("v2");
    await pass(30);
    assert.deepEqual(
      [service().updateStatus?.state, outcome()],
      ["UPDATE_PAUSED", "REVISION_FAILED"],
    );
    leader.behaviours.delete("v2");
    await pass(30);
    assert.deepEqual(
      [service().updateStatus?.state, outcome()],
      ["UPDATE_PAUSED", "REVISION_FAILED"],
    );
    await deploy("v2");
    await pass(10);
    assert.deepEqual(
      [service().updateStatus?.state, outcome()],
      ["UPDATE_COMPLETED", "REVISION_COMPLETED"],
    );
  });
});
