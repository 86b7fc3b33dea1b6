import { ClusterError } from "../../../base/errors.ts";
import { newId } from "../../../base/ids.ts";
import { resolve } from "../../../manager/common/resolve.ts";
import type { ControlMethods } from "../../../manager/control/methods.ts";
import { requireFeature } from "../../../model/features/availability.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { listVolumes } from "../data/volumes/list-volumes.ts";
import { noSuchVolume, planPrune, planRemoval } from "../data/volumes/remove-volumes.ts";
import { requestMove, requestUse } from "../data/volumes/requests.ts";
import { putVolume } from "../data/volumes/volume-reconciler.ts";
import type { PlatformControlDeps } from "./deps.ts";
import { type BackupMethods, backupMethods } from "./volume-backups.ts";

type VolumeMethods = Pick<
  ControlMethods,
  "listVolumes" | "moveVolume" | "useVolume" | "removeVolume" | "pruneVolumes" | "findPaths"
>;

/** Control methods for the volumes of the whole cluster. */
export function volumeMethods(deps: PlatformControlDeps): VolumeMethods & BackupMethods {
  const { store, readBarrier, clock, random } = deps;
  const context = () => ({ nowMs: clock.now(), newId: () => newId(random) });
  // A request that turns out to change nothing must have seen the newest state too.
  async function change<T>(subject: string, make: (tx: Transaction) => T): Promise<T> {
    await readBarrier();
    return await store.update((tx) => {
      requireFeature(tx, "volumes", subject);
      return make(tx);
    });
  }
  return {
    ...backupMethods(deps),
    async listVolumes({ ref }) {
      await readBarrier();
      const volumes = listVolumes(store.view(), ref);
      if (ref !== "" && volumes.length === 0) throw noSuchVolume(ref);
      return { volumes };
    },
    async findPaths({ paths }) {
      await readBarrier();
      const questions = deps.leader?.()?.paths;
      if (questions === undefined)
        throw new ClusterError("NOT_LEADER", "the leader is not ready yet");
      return { paths: await questions.find(paths) };
    },
    moveVolume: ({ ref, node }) =>
      change(`volume ${ref}`, (tx) => requestMove(tx, ref, resolve(tx, "node", node), context())),
    useVolume: (request) =>
      change(`volume ${request.ref}`, (tx) =>
        requestUse(tx, request, resolve(tx, "node", request.node), context()),
      ),
    removeVolume: ({ ref, copy }) =>
      change(`volume ${ref}`, (tx) => {
        const { volume, copies } = planRemoval(tx, ref, copy);
        putVolume(tx, volume);
        return { copies: [...copies] };
      }),
    pruneVolumes: ({ all, dryRun }) =>
      change("volume prune", (tx) => {
        const removals = planPrune(tx, all);
        if (!dryRun) for (const { volume } of removals) putVolume(tx, volume);
        return { copies: removals.flatMap(({ copies }) => copies) };
      }),
  };
}
