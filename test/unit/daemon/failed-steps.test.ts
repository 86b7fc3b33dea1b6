import assert from "node:assert/strict";
import { silentLogger } from "../../../src/base/log.ts";
import { ManagerRole } from "../../../src/daemon/cluster/manager-role.ts";
import { KeyPruningLog } from "../../../src/daemon/keys/key-pruning-log.ts";
import { forgetBackups } from "../../../src/daemon/repository/forget-backups.ts";
import { ImageSaver } from "../../../src/platform/backups/daemon/saved-images/image-saver.ts";
import { imageTags } from "../../../src/platform/backups/manager/repository/image-snapshots.ts";
import type { Snapshot } from "../../../src/platform/backups/restic/output.ts";
import { aCluster } from "../../support/fakes/builders.ts";
import { inOrder, Steps, success } from "../../support/fakes/faults.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";
import { stateWithData } from "../../support/fakes/states.ts";
import { partOf } from "../../support/tables.ts";

inOrder(
  "the removal of old data keys",
  ["compact the log", "check the log", "encrypt the snapshots again", "remove the keys"],
  async (steps) => {
    const log = new KeyPruningLog(
      partOf({
        storage: {
          compact: steps.step("compact the log"),
          isRekeyed: steps.step("check the log", () => true),
          close: async () => {},
        },
        snapshots: { rekey: steps.step("encrypt the snapshots again", () => true) },
        vault: {
          newestOfSeveralDataKeys: () => 2,
          removeDataKeysBefore: steps.step("remove the keys"),
        },
        log: silentLogger,
      }),
    );
    await log.compact(10);
    await log.close();
  },
);

describe("the deletion of a volume's backups", () => {
  const forget = (steps: Steps, volumeId: string) =>
    forgetBackups(
      volumeId,
      [],
      partOf({
        view: stateWithData(),
        snapshotCache: { list: steps.step("list", () => ({ readable: [], unreadableIds: [] })) },
        restic: {
          forget: steps.step("forget"),
        },
      }),
    );

  inOrder("after its removal", ["list", "forget", success], (steps) => forget(steps, "removed"));

  it("does not begin while the volume exists", async () => {
    const steps = new Steps();
    await assert.rejects(forget(steps, "data"), /still exists/);
    assert.deepEqual([...steps.begun], []);
  });
});

inOrder(
  "the backup of an image",
  ["upload", "check the repository", "mark it as saved"],
  async (steps) => {
    const { store, seed, clock } = createMemoryStore();
    const id = `sha256:${"1".repeat(64)}`;
    const repository = { id: "r", spec: { location: "/backups" }, status: { digest: "d" } };
    seed(
      "cluster",
      aCluster({ repository, savedImages: { images: [{ id, state: "IMAGE_UNSAVED" }] } }),
    );
    // The image's source is its snapshot from the swarm that this one was restored from.
    const inherited = partOf<Snapshot>({ id: "snapshot1", host: "cluster0", tags: imageTags(id) });
    const saver = new ImageSaver(
      partOf({
        store,
        isLeader: () => true,
        restic: {
          removeOwnLocks: async () => {},
          snapshots: async () => [inherited],
          backup: steps.step("upload"),
          identify: steps.step("check the repository"),
        },
        clock,
        log: silentLogger,
      }),
    );
    const recorded = new Promise((resolve) => store.subscribe(resolve));
    clock.advance(500);
    await recorded;
    if (store.view().cluster()?.savedImages?.images[0]?.state === "IMAGE_SAVED")
      steps.note("mark it as saved");
    await saver.stop();
  },
);

// A manager with a Raft id cannot start without its log, nor read that log without its keys.
inOrder(
  "the demotion of a manager",
  ["forget the Raft id", "remove the log", "remove the keys", "remove the history", success],
  (steps) =>
    new ManagerRole(
      partOf({
        identity: { current: () => partOf({ role: "worker" }) },
        record: { change: steps.step("forget the Raft id") },
        syncFeatures() {},
      }),
      partOf({
        users: { revokeAll() {} },
        stateDir: {
          clearRaft: steps.step("remove the log"),
          clearHistory: steps.step("remove the history"),
        },
        vault: { becomeWorker: steps.step("remove the keys") },
      }),
    ).reconcile(),
);
