import { newId } from "../../../base/ids.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import { requireLeaderComponent } from "../../../manager/common/not-leader.ts";
import { resolve } from "../../../manager/common/resolve.ts";
import type {
  ControlDeps,
  ControlMethods,
  LeaderControlDeps,
} from "../../../manager/control/methods.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import type { FetchProgress } from "../../images/manager/prefetch/fetch-progress.ts";
import { checkTransferNotFailed } from "./volumes/failed-transfers.ts";
import type { HostPathQueries } from "./volumes/host-path-queries.ts";
import { listVolumes } from "./volumes/list-volumes.ts";
import { noSuchVolume, planPrune, planRemoval } from "./volumes/remove-volumes.ts";
import { requestMove, requestUse } from "./volumes/requests.ts";
import { putVolume } from "./volumes/volume-reconciler.ts";

type VolumeMethods = Pick<
  ControlMethods,
  "listVolumes" | "moveVolume" | "useVolume" | "removeVolume" | "pruneVolumes" | "findPaths"
>;

/**
 * Control methods for the volumes of the whole cluster. Nodes do the work. `noteOf` may replace what the list says about a
 * volume's home.
 */
export function volumeMethods(
  deps: LeaderControlDeps<{ paths: HostPathQueries; fetchProgress: FetchProgress }>,
  noteOf: (view: StoreView, volume: Volume) => string | undefined,
): VolumeMethods {
  const { store, readBarrier } = deps;
  const { updateVolumes, context } = volumeWrites(deps);
  return {
    async listVolumes({ ref, transferId }) {
      await readBarrier();
      const view = store.view();
      const volumes = listVolumes(view, ref).map((info) => {
        const volume = view.get("volume", info.id);
        // Other nodes may have local volumes of the same name.
        const note = volume?.home?.nodeId === info.nodeId && noteOf(view, volume);
        const isAtStart = info.transfer?.stage === "STAGE_COPYING" && !info.transfer.copiedBytes;
        const fetches =
          volume && isAtStart && deps.leader?.()?.fetchProgress?.ofTransfer(view, volume);
        const transfer =
          info.transfer && fetches ? { ...info.transfer, fetches: { fetches } } : info.transfer;
        return { ...info, transfer, ...(note && { note }) };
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
  };
}

/** How control methods change volumes. */
export function volumeWrites({ store, readBarrier, clock, random }: ControlDeps) {
  return {
    context: () => ({ nowMs: clock.now(), newId: () => newId(random) }),
    // The read barrier keeps a no-op request, which never goes through Raft, from acting on stale state.
    async updateVolumes<T>(apply: (tx: Transaction) => T): Promise<T> {
      await readBarrier();
      return await store.update(apply);
    },
  };
}
