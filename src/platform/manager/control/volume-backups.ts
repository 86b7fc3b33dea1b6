import { newId } from "../../../base/ids.ts";
import { resolve } from "../../../manager/common/resolve.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { requireFeature } from "../../../model/features/availability.ts";
import { backupStatus, requestBackup, requestRestore } from "../data/backups/backup-requests.ts";
import { requestVerify } from "../data/backups/verify/verification.ts";

export type BackupMethods = Pick<
  ControlMethods,
  "backUpVolume" | "getBackupStatus" | "restoreVolume" | "verifyVolume"
>;

/** Control methods for the backups of volumes. They only use the store; nodes do the work. */
export function backupMethods({ store, readBarrier, clock, random }: ControlDeps): BackupMethods {
  const nextId = () => newId(random);
  return {
    async backUpVolume({ ref }) {
      await readBarrier();
      return await store.update((tx) => {
        requireFeature(tx, "backups", `volume ${ref}`);
        return { backupId: requestBackup(tx, ref, nextId) };
      });
    },
    async getBackupStatus({ ref }) {
      await readBarrier();
      return backupStatus(store.view(), ref);
    },
    async verifyVolume(request) {
      await readBarrier();
      return await store.update((tx) => {
        requireFeature(tx, "restores", `volume ${request.ref}`);
        return { id: requestVerify(tx, request, nextId()) };
      });
    },
    async restoreVolume(request) {
      await readBarrier();
      return await store.update((tx) => {
        requireFeature(tx, "backups", `volume ${request.ref}`);
        const node = request.node === "" ? undefined : resolve(tx, "node", request.node);
        return requestRestore(tx, request, node, { nowMs: clock.now(), newId: nextId });
      });
    },
  };
}
