import type { RestoreVolumeRequest } from "../../../gen/skep/RestoreVolumeRequest.ts";
import { resolve } from "../../../manager/common/resolve.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { servicesNeeding } from "../../../model/volumes/tracking.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { volumeWrites } from "../../storage/manager/volume-methods.ts";
import { backupStatus, requestBackup, requestRestore } from "./backup-requests.ts";
import { requestClone } from "./request-clone.ts";
import { requestVerify } from "./verify/verification.ts";

type BackupMethods = Pick<
  ControlMethods,
  | "cloneCopy"
  | "backUpVolume"
  | "getBackupStatus"
  | "getRestorePlan"
  | "restoreVolume"
  | "verifyVolume"
>;

/** Control methods for the backups of volumes. Nodes do the work. */
export function backupMethods(deps: ControlDeps): BackupMethods {
  const { store, readBarrier } = deps;
  const { updateVolumes, context } = volumeWrites(deps);
  function restore(tx: Transaction, request: RestoreVolumeRequest) {
    return requestRestore(tx, request, optionalNode(tx, request.node), context());
  }
  return {
    cloneCopy: (request) =>
      updateVolumes((tx) => requestClone(tx, request, optionalNode(tx, request.node), context())),
    async getBackupStatus({ ref }) {
      await readBarrier();
      return backupStatus(store.view(), ref);
    },
    backUpVolume: ({ ref }) =>
      updateVolumes((tx) => ({ backupId: requestBackup(tx, ref, context().newId) })),
    verifyVolume: (request) =>
      updateVolumes((tx) => ({
        id: requestVerify(tx, request, context().newId()),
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
