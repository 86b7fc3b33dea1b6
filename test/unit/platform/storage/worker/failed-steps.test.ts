import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "../../../../../src/base/log.ts";
import type { ReceiveOrder } from "../../../../../src/gen/skep/ReceiveOrder.ts";
import type { VolumeOrder, VolumeOrderInput } from "../../../../../src/gen/skep/VolumeOrder.ts";
import {
  dataEntry,
  dataTags,
  receiptTags,
} from "../../../../../src/platform/backups/model/backup-series.ts";
import type { Snapshot } from "../../../../../src/platform/backups/restic/output.ts";
import type { Restic } from "../../../../../src/platform/backups/restic/restic.ts";
import { expire } from "../../../../../src/platform/backups/worker/expire.ts";
import { backupSource } from "../../../../../src/platform/backups/worker/receive-snapshot.ts";
import { CopyReconciler } from "../../../../../src/platform/storage/worker/commands/copy-reconciler.ts";
import {
  CopyReceiver,
  type CopyReceiverDeps,
} from "../../../../../src/platform/storage/worker/transfer/copy-receiver.ts";
import { messageCodec } from "../../../../../src/rpc/load-proto.ts";
import type { Copy } from "../../../../../src/worker/volumes/copies/copy.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";
import { inOrder, type Steps, success } from "../../../../support/fakes/faults.ts";
import { tempFolder } from "../../../../support/folders.ts";
import { partOf } from "../../../../support/tables.ts";

const done = "report it as done";
const access = { host: "cluster1", earlierHosts: [] };
const receipt = { hostname: "host1", sizeBytes: 0, diskBytes: 0, companions: [] };
const snapshots = [dataTags("data", "p"), receiptTags("data", "p", receipt)].map((tags, at) =>
  partOf<Snapshot>({ id: `snapshot${at}`, host: access.host, tags, timeMs: 0 }),
);

/** Receives a copy until it is reported as done or failed. */
async function receiveCopy(
  steps: Steps,
  given: Pick<ReceiveOrder, "kind" | "stage">,
): Promise<void> {
  const dataPath = join(tempFolder("copy"), dataEntry);
  mkdirSync(dataPath);
  const images = [{ reference: "db:1", registryAuth: "" }];
  const receive = partOf<ReceiveOrder>({
    copyId: "copy2",
    snapshotId: "snapshot0",
    images,
    ...given,
  });
  const taskImages = partOf<CopyReceiverDeps["taskImages"]>({
    obtain: steps.step("fetch the image"),
  });
  const clock = new FakeClock();
  const reported = new AbortController();
  const receiver: CopyReceiver = new CopyReceiver(
    receive,
    partOf<CopyReceiverDeps>({
      copies: {
        hold: () => () => {},
        find: () => partOf({}),
        createIncoming: steps.step("create", () => partOf({ state: "COPY_INCOMING", dataPath })),
        complete: steps.step("complete"),
      },
      diskSteps: {
        runPass: ({ isLive }) => steps.step(isLive ? "live pass" : "last pass")(),
        verifyMove: steps.step("verify"),
        syncFileSystemOf: steps.step("sync"),
      },
      backups: backupSource({
        restic: partOf<Restic>({
          maintenance: { snapshotIds: async () => snapshots.map(({ id }) => id) },
          snapshots: async () => snapshots,
          supportsSparseRestore: async () => true,
          // A restore that fails leaves some of the files behind.
          restore(_access, { target }) {
            mkdirSync(join(target, dataEntry));
            return steps.step("restore")();
          },
        }),
        taskImages,
        clock,
        log: silentLogger,
      }),
      taskImages,
      openPeers: () => partOf({ stop() {} }),
      reportNow() {
        const { isDone, failure } = receiver.report;
        if (isDone) steps.note(done);
        if (isDone || failure !== "") reported.abort();
      },
      clock,
      log: silentLogger,
    }),
  );
  receiver.follow(partOf({ id: "data", name: "data", repository: access }), receive);
  await once(reported.signal, "abort");
  await receiver.stop();
}

const transfers = [
  ["an empty copy", "TRANSFER_EMPTY", "STAGE_FINAL", ["create", "complete"]],
  [
    "the first stage of a move",
    "TRANSFER_MOVE",
    "STAGE_COPYING",
    ["fetch the image", "live pass", "sync"],
  ],
  [
    "the final stage of a move",
    "TRANSFER_MOVE",
    "STAGE_FINAL",
    ["last pass", "verify", "complete"],
  ],
  [
    "the sync that runs during the verification",
    "TRANSFER_MOVE",
    "STAGE_FINAL",
    ["sync", "complete"],
  ],
  ["a clone", "TRANSFER_CLONE", "STAGE_FINAL", ["live pass", "last pass", "verify", "complete"]],
  ["a restore", "TRANSFER_RESTORE", "STAGE_FINAL", ["restore", "complete"]],
] as const;
for (const [name, kind, stage, [first, second, ...rest]] of transfers)
  inOrder(name, [first, second, ...rest, done], (steps) => receiveCopy(steps, { kind, stage }));

inOrder(
  "the switch to another copy",
  ["set the old one aside", "activate the new one"],
  async (steps) => {
    const states = new Map<string, Copy["state"]>([
      ["old", "COPY_ACTIVE"],
      ["new", "COPY_ASIDE"],
    ]);
    const all = () =>
      [...states].map(([id, state]) => partOf<Copy>({ id, state, name: "data", isSealed: false }));
    const codec = messageCodec<VolumeOrderInput, VolumeOrder>("VolumeOrder");
    const reconciler = new CopyReconciler({
      copies: partOf({
        all,
        named: all,
        isBusy: () => false,
        checkReadable() {},
        change: (_name, work) => work(),
        disk: { throwIfUnhealthy() {} },
        folders: {
          setAside: steps.step("set the old one aside", () => void states.set("old", "COPY_ASIDE")),
          activate: steps.step("activate the new one", () => void states.set("new", "COPY_ACTIVE")),
        },
      }),
      commandsFor: () => [codec.decode(codec.encode({ home: { copyId: "new", activate: true } }))],
      clock: new FakeClock(),
      log: silentLogger,
    });
    reconciler.check();
    await reconciler.idle();
  },
);

inOrder(
  "the expiry of a volume's backups",
  ["list", "confirm the session", "forget", success],
  async (steps) => {
    const warning = await expire(
      partOf({ access, onProgress() {}, confirmSession: steps.step("confirm the session") }),
      partOf({ snapshotId: "new", command: () => partOf({ keep: "last=1" }) }),
      partOf({
        restic: { forget: steps.step("forget") },
        snapshotCache: { list: steps.step("list", () => ({ readable: [], unreadableIds: [] })) },
      }),
    );
    assert.equal(warning, "");
  },
);
