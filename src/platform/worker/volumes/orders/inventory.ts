import { policyLabel } from "../../../../api/syntax/volume-labels.ts";
import type { VolumeCopy, VolumeCopyInput } from "../../../../gen/skep/VolumeCopy.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { messageCodec } from "../../../../rpc/load-proto.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";

/** The encoded size of the copies, which is enough for about a thousand. A description has 256 KB, half for images. */
const copiesBytesMax = 96 * 1024;
/** The size of a copy's labels. Labels beyond it are left out. */
const labelsBytesMax = 2048;
const containersMax = 3;

const codec = messageCodec<VolumeCopyInput, VolumeCopy>("VolumeCopy");

/** Pure: what managers know of a copy. `containers` are the names of the standalone containers that have it. */
export function describeCopy(
  copy: Copy,
  sizeBytes: number,
  containers: readonly string[],
): VolumeCopy {
  const { id, name, state, isEmpty } = copy;
  return {
    id,
    name,
    state,
    sizeBytes,
    isEmpty,
    labels: reportedLabels(copy.labels),
    containers: containers.toSorted().slice(0, containersMax),
    since: toTimestamp(copy.sinceMs),
    ...(copy.generation !== undefined && { generation: copy.generation }),
    ...((copy.hasWrites || copy.isUntouched === false) && { hasWrites: true }),
    ...(copy.storage && { storage: copy.storage }),
    ...(copy.adoption?.isFinished === false && { unfinishedAdoption: copy.adoption.project }),
  };
}

/**
 * Pure: the copies that fit into an inventory, sorted by name. Those of volumes that are `ordered` come first, then
 * those that are `mounted`, then the newest with data.
 */
export function limitCopies(
  copies: readonly VolumeCopy[],
  names: { readonly ordered: ReadonlySet<string>; readonly mounted: ReadonlySet<string> },
): VolumeCopy[] {
  const rank = ({ name, isEmpty }: VolumeCopy): number =>
    names.ordered.has(name) ? 0 : names.mounted.has(name) ? 1 : isEmpty ? 3 : 2;
  const seconds = ({ since }: VolumeCopy): number => since?.seconds ?? 0;
  const ranked = copies.toSorted(
    (a, b) => rank(a) - rank(b) || seconds(b) - seconds(a) || byName(a, b),
  );
  let freeBytes = copiesBytesMax;
  const firstLeftOut = ranked.findIndex((copy) => {
    freeBytes -= codec.encode(copy).length + 3; // with the field's tag and length
    return freeBytes < 0;
  });
  return (firstLeftOut === -1 ? ranked : ranked.slice(0, firstLeftOut)).sort(byName);
}

/** Pure: the free space to report. Each change is a write to Raft, so it must exceed a twentieth, and 1 MiB. */
export function nextFreeBytes(reported: number, measured: number): number {
  const isMuch = Math.abs(measured - reported) > Math.max(reported / 20, 1024 * 1024);
  return isMuch ? measured : reported;
}

function byName(a: VolumeCopy, b: VolumeCopy): number {
  return (a.name === b.name ? a.id < b.id : a.name < b.name) ? -1 : 1;
}

function reportedLabels(labels: Copy["labels"]): Record<string, string> {
  let freeBytes = labelsBytesMax;
  const entries = Object.entries(labels)
    .filter(([key]) => key.startsWith("skep.") || key.startsWith("com.docker.stack."))
    .sort(([a], [b]) => Number(b === policyLabel) - Number(a === policyLabel))
    .filter(([key, value]) => {
      const bytes = Buffer.byteLength(key + value) + 8;
      if (bytes > freeBytes) return false;
      freeBytes -= bytes;
      return true;
    });
  return Object.fromEntries(entries);
}
