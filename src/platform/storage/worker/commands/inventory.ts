import { policyLabel } from "../../../../api/syntax/volume-labels.ts";
import type { VolumeCopy, VolumeCopyInput } from "../../../../gen/skep/VolumeCopy.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { messageCodec } from "../../../../rpc/load-proto.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";

/** Enough for about 1,000 encoded copies. A node description is limited to 256 KB, half of which is for images. */
const copiesBytesMax = 96 * 1024;
/** The size limit for a copy's labels. Labels that do not fit are omitted. */
const labelsBytesMax = 2048;
const containersMax = 3;

const codec = messageCodec<VolumeCopyInput, VolumeCopy>("VolumeCopy");

/** The inventory entry for a volume copy. `containers` names the standalone containers that mount it. */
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
 * The copies that fit into the inventory, sorted by name. Priority goes to volumes that the leader tracks, then to
 * mounted ones, then to the newest non-empty ones.
 */
export function limitCopies(
  copies: readonly VolumeCopy[],
  names: { readonly tracked: ReadonlySet<string>; readonly mounted: ReadonlySet<string> },
): VolumeCopy[] {
  const rank = ({ name, isEmpty }: VolumeCopy): number => {
    if (names.tracked.has(name)) return 0;
    if (names.mounted.has(name)) return 1;
    return isEmpty ? 3 : 2;
  };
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

/** The free space to report. Each change is a Raft write, so it must exceed both 5% and 1 MiB. */
export function nextFreeBytes(reported: number, measured: number): number {
  const isSignificant = Math.abs(measured - reported) > Math.max(reported / 20, 1024 * 1024);
  return isSignificant ? measured : reported;
}

function byName(a: VolumeCopy, b: VolumeCopy): number {
  return (a.name === b.name ? a.id < b.id : a.name < b.name) ? -1 : 1;
}

function reportedLabels(labels: Copy["labels"]): Record<string, string> {
  let freeBytes = labelsBytesMax;
  const entries = Object.entries(labels)
    .filter(([key]) => key.startsWith("skep.") || key.startsWith("com.docker.stack."))
    // The policy label goes first, so that it always fits.
    .sort(([a], [b]) => Number(b === policyLabel) - Number(a === policyLabel))
    .filter(([key, value]) => {
      const bytes = Buffer.byteLength(key + value) + 8; // with tags and lengths
      if (bytes > freeBytes) return false;
      freeBytes -= bytes;
      return true;
    });
  return Object.fromEntries(entries);
}
