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

/** Warns of the volumes of a new container whose data the swarm has on another node. */
export function otherNodeWarnings(node: LocalNode, mounts: readonly Mount[]): string[] {
  return mounts.flatMap(({ source }) => {
    const host = node.volumes.homeElsewhere?.(source);
    if (host === undefined) return [];
    return `the data of volume ${source} is on node ${host}, and this container gets another volume of that name: run it on ${host}, or copy the files with \`skep volume cp\` on a manager`;
  });
}
