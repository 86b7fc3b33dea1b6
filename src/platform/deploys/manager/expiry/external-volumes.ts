import { isDeepStrictEqual } from "node:util";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { declaredOwnerOf } from "../../../../model/volumes/owner.ts";
import type { Transaction } from "../../../../store/store-view.ts";
import { listVolumes } from "../../../storage/manager/volumes/list-volumes.ts";
import { volumeMountsOf } from "./own-volumes.ts";

/**
 * Records the volumes that a stack created but now only mounts as external. Their labels still name the stack, so this
 * cannot be determined once the specs are gone.
 *
 * With `haveRun`, declaring a volume again reclaims it. A new release's specs cannot do that, because the release may
 * fail.
 */
export function recordExternalVolumes(
  tx: Transaction,
  stack: string,
  specs: readonly ServiceSpec[],
  { haveRun }: { readonly haveRun: boolean },
): void {
  const cluster = tx.cluster();
  if (cluster === undefined || stack === "") return;
  const before = cluster.externalVolumes?.names ?? [];
  const mounts = volumeMountsOf(stack, specs);
  if (before.length === 0 && mounts.every(({ declares }) => declares)) return;
  const external = listVolumes(tx).filter((volume) => {
    const matchingMounts = mounts.filter(({ matches }) => matches(volume.name));
    const wasExternal = before.includes(volume.name);
    if (matchingMounts.length === 0 || declaredOwnerOf(volume) !== stack) return wasExternal;
    const isOnlyMountedAsExternal = matchingMounts.every(({ declares }) => !declares);
    return isOnlyMountedAsExternal || (wasExternal && !haveRun);
  });
  const names = [...new Set(external.map(({ name }) => name))];
  if (!isDeepStrictEqual(names, before))
    tx.update("cluster", { ...cluster, externalVolumes: { names } });
}
