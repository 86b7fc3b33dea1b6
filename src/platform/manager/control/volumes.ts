import { newId } from "../../../base/ids.ts";
import type { RestoreVolumeRequest } from "../../../gen/skep/RestoreVolumeRequest.ts";
import { requireLeaderComponent } from "../../../manager/common/not-leader.ts";
import { resolve } from "../../../manager/common/resolve.ts";
import type { ControlMethods } from "../../../manager/control/methods.ts";
import { servicesNeeding } from "../../../model/volumes/tracking.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { pendingRestoreNote } from "../data/auto-restore/describe-outlook.ts";
import { backupStatus, requestBackup, requestRestore } from "../data/backups/backup-requests.ts";
import { requestClone } from "../data/backups/request-clone.ts";
import { requestVerify } from "../data/backups/verify/verification.ts";
import { checkTransferNotFailed } from "../data/volumes/failed-transfers.ts";
import { listVolumes } from "../data/volumes/list-volumes.ts";
import { noSuchVolume, planPrune, planRemoval } from "../data/volumes/remove-volumes.ts";
import { requestMove, requestUse } from "../data/volumes/requests.ts";
import { putVolume } from "../data/volumes/volume-reconciler.ts";
import type { PlatformControlDeps } from "./deps.ts";

type VolumeMethods = Pick<
  ControlMethods,
  | "listVolumes"
  | "moveVolume"
  | "useVolume"
  | "cloneCopy"
  | "removeVolume"
  | "pruneVolumes"
  | "findPaths"
  | "backUpVolume"
  | "getBackupStatus"
  | "getRestorePlan"
  | "restoreVolume"
  | "verifyVolume"
>;

/** Control methods for the volumes of the whole cluster, and for their backups. Nodes do the work. */
export function volumeMethods(deps: PlatformControlDeps): VolumeMethods {
  const { store, readBarrier, clock, random } = deps;
  const nextId = () => newId(random);
  const context = () => ({ nowMs: clock.now(), newId: nextId });
  // The read barrier keeps a no-op request, which never goes through Raft, from acting on stale state.
  async function updateVolumes<T>(apply: (tx: Transaction) => T): Promise<T> {
    await readBarrier();
    return await store.update(apply);
  }
  function restore(tx: Transaction, request: RestoreVolumeRequest) {
    return requestRestore(tx, request, optionalNode(tx, request.node), context());
  }
  return {
    async listVolumes({ ref, transferId }) {
      await readBarrier();
      const view = store.view();
      const volumes = listVolumes(view, ref).map((info) => {
        const volume = view.get("volume", info.id);
        // Other nodes may have local volumes of the same name.
        const note = volume?.home?.nodeId === info.nodeId && pendingRestoreNote(view, volume);
        return note ? { ...info, note } : info;
      });
      if (transferId && !volumes.some(({ failure }) => failure?.transferId === transferId))
        checkTransferNotFailed(store.view(), ref, transferId);
      if (ref !== "" && volumes.length === 0) throw noSuchVolume(ref);
      return { volumes };
    },
    async findPaths({ paths }) {
      await readBarrier();
      return { paths: await requireLeaderComponent(deps.leader?.()?.paths).find(paths) };
    },
    moveVolume: ({ ref, node }) =>
      updateVolumes((tx) => requestMove(tx, ref, resolve(tx, "node", node), context())),
    useVolume: (request) =>
      updateVolumes((tx) => requestUse(tx, request, resolve(tx, "node", request.node), context())),
    cloneCopy: (request) =>
      updateVolumes((tx) => requestClone(tx, request, optionalNode(tx, request.node), context())),
    removeVolume: ({ ref, copy }) =>
      updateVolumes((tx) => {
        const { volume, copies } = planRemoval(tx, ref, copy);
        putVolume(tx, volume);
        return { copies: [...copies], skipped: [] };
      }),
    pruneVolumes: ({ all, dryRun }) =>
      updateVolumes((tx) => {
        const { removals, skipped } = planPrune(tx, all);
        if (!dryRun) for (const { volume } of removals) putVolume(tx, volume);
        return { copies: removals.flatMap(({ copies }) => copies), skipped };
      }),
    async getBackupStatus({ ref }) {
      await readBarrier();
      return backupStatus(store.view(), ref);
    },
    backUpVolume: ({ ref }) =>
      updateVolumes((tx) => ({ backupId: requestBackup(tx, ref, nextId) })),
    verifyVolume: (request) =>
      updateVolumes((tx) => ({
        id: requestVerify(tx, request, nextId()),
      })),
    restoreVolume: (request) => updateVolumes((tx) => restore(tx, request)),
    async getRestorePlan(request) {
      await readBarrier();
      const scratch = store.begin(); // Never committed.
      const volumes = restore(scratch, request).volumeIds.flatMap(
        (id) => scratch.get("volume", id) ?? [],
      );
      return {
        volumes: volumes.map((volume) => ({ ref: volume.id, services: servicesNeeding(volume) })),
      };
    },
  };
}

function optionalNode(tx: Transaction, ref: string) {
  return ref === "" ? undefined : resolve(tx, "node", ref);
}
