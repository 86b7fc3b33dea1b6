import type { Mount } from "../../../gen/skep/Mount.ts";
import { hasOtherOptions } from "../../../model/volumes/other-options.ts";
import type { LocalNode } from "../../backend.ts";

/** Warns of the mounts of a new container whose options do not count, because their volumes exist with others. */
export async function volumeOptionWarnings(
  node: LocalNode,
  mounts: readonly Mount[],
): Promise<string[]> {
  const asking = mounts.filter(({ volume }) => hasOtherOptions({}, volume?.driverOptions ?? {}));
  if (asking.length === 0) return [];
  const volumes = await node.volumes.list();
  return asking.flatMap(({ source, volume }) => {
    const present = volumes.find(({ name }) => name === source);
    if (!present || !hasOtherOptions(present.options, volume?.driverOptions ?? {})) return [];
    return `the options for volume ${source} are ignored, because it exists with others: remove it first, or choose another name`;
  });
}
