import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { ReleaseState } from "../../../../../../src/gen/skep/ReleaseState.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { willStopMounting } from "../../../../../../src/model/volumes/planned-mounts.ts";
import { splitReasonOf } from "../../../../../../src/model/volumes/sharing.ts";
import { planUsers } from "../../../../../../src/platform/storage/manager/volumes/users.ts";
import { anchorOf } from "../../../../../../src/scheduler/volumes/anchor.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { VolumeCluster, withVolumes } from "../../../../../support/volumes/volume-cluster.ts";

const specWith = (volume: string) => aServiceSpec(withVolumes({ volumes: [volume] }));
const releaseOf = (state: ReleaseState, step: ReleaseStepInput) =>
  completeObject("release", { id: "r", state, steps: [step] });

describe("a service that gives a volume up", () => {
  const begunAt = toTimestamp(1);
  const rows: [string, ReleaseState, ReleaseStepInput, boolean][] = [
    ["is removed", "RELEASE_DEPLOYING", { action: "STEP_REMOVE" }, true],
    [
      "gets another volume",
      "RELEASE_DEPLOYING",
      { action: "STEP_UPDATE", spec: specWith("other") },
      true,
    ],
    [
      "keeps the mount",
      "RELEASE_DEPLOYING",
      { action: "STEP_UPDATE", spec: specWith("data") },
      false,
    ],
    ["stays as it is", "RELEASE_DEPLOYING", { action: "STEP_KEEP" }, false],
    ["was not removed before the failure", "RELEASE_UNDOING", { action: "STEP_REMOVE" }, false],
    ["was created before the failure", "RELEASE_UNDOING", { action: "STEP_CREATE", begunAt }, true],
    ["has outlived a failed release", "RELEASE_FAILED", { action: "STEP_REMOVE" }, false],
  ];
  for (const [name, state, step, want] of rows) {
    it(`is ${want ? "" : "not "}one that ${name}`, () => {
      const view = { all: () => [releaseOf(state, { ...step, serviceId: "s" })] };
      assert.equal(willStopMounting(view, { id: "s", spec: specWith("data") }, "data"), want);
    });
  }

  describe("in a cluster", () => {
    let cluster: VolumeCluster;
    const db = () => must(cluster.view.byName("service", "db"), "the service");
    beforeEach(async () => {
      cluster = new VolumeCluster().start();
      await cluster.deploy("db", withVolumes());
    });
    afterEach(() => cluster.stop());

    it("lets the data go to the node of its successor", async () => {
      const release = releaseOf("RELEASE_DEPLOYING", { action: "STEP_REMOVE", serviceId: db().id });
      await cluster.memory.store.update((tx) => tx.create("release", release));
      await cluster.deploy("heir", withVolumes({ constraints: ["node.id==n3"] }));
      await cluster.settle(20_000);
      assert.deepEqual(
        cluster.view.volumesNamed("data").map(({ id, home }) => [id, home?.nodeId]),
        [["data", "n3"]],
      );
    });

    it("gets no empty volume while its release is undone", async () => {
      const release = releaseOf("RELEASE_UNDOING", {
        action: "STEP_CREATE",
        serviceId: "id-of-heir",
        begunAt,
      });
      cluster.memory.seed("release", release);
      await cluster.release("heir", withVolumes({ constraints: ["node.id==n3"] }));
      assert.deepEqual([cluster.running("db"), cluster.running("heir")], [["n1:1"], []]);
    });

    it("lets a prepared task of its one replica wait for a writer in another slot", async () => {
      const old = must(cluster.tasksOf("db")[0], "the task");
      const kinds = await cluster.memory.store.update((tx) => {
        tx.update("task", { ...old, desiredState: "SHUTDOWN" });
        return [1, 2].map(
          (slot) => anchorOf(tx, { ...old, id: "next", slot, desiredState: "READY" }).kind,
        );
      });
      assert.deepEqual(kinds, ["home", "wait"]);
    });

    it("lets it also wait for the writer of a removed slot with the same number", async () => {
      const old = must(cluster.tasksOf("db")[0], "the task");
      const { kind } = await cluster.memory.store.update((tx) => {
        tx.update("task", { ...old, desiredState: "REMOVE" });
        return anchorOf(tx, { ...old, id: "next", desiredState: "READY" });
      });
      assert.equal(kind, "wait");
    });

    it("leaves the home of a split volume to its successor, although no replica is there", async () => {
      const more = { task: { placement: { maxReplicasPerNode: 1, constraints: ["node.id!=n1"] } } };
      await cluster.release("db", withVolumes({ replicas: 2, more }));
      await cluster.settle(20_000);
      const handover = { yielded: ["data"], awaitedServiceIds: [] };
      const homes = await cluster.memory.store.update((tx) => {
        tx.update("service", { ...db(), handover });
        return planUsers(tx, "db").map(({ home }) => home?.nodeId);
      });
      assert.deepEqual(homes, ["n1"]);
    });

    it("keeps its old tasks at the home, however its new spec spreads the replicas", () => {
      const more = { annotations: { name: "db" }, task: { placement: { maxReplicasPerNode: 1 } } };
      const reasonWith = (volume: string) => {
        const spec = aServiceSpec(withVolumes({ volumes: [volume], replicas: 2, more }));
        return splitReasonOf(cluster.view, { ...db(), spec }, "data");
      };
      assert.equal(reasonWith("other"), undefined);
      assert.equal(reasonWith("data"), "max replicas");
    });
  });
});
