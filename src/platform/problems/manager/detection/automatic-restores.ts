import { fewNames } from "../../../../base/lists.ts";
import { utcTimeText } from "../../../../base/utc-time.ts";
import type { ReplacedCopy } from "../../../../gen/skep/ReplacedCopy.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { hasSucceeded, releasesOf } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { mayHaveNewerWrites } from "../../../storage/manager/volumes/newer-writes.ts";
import { ownerOf } from "../../../storage/manager/volumes/owner.ts";
import { rollbackProblemTtlMs } from "./problem.ts";

/** How long a restore that may have dropped writes is listed, so that the next working day begins with it. */
const lossProblemTtlMs = 86_400_000;

/** The clauses that report an automatic restore, while it is recent. Empty for other records. */
export function recentRestoreClauses(
  view: StoreView,
  volume: Volume,
  record: ReplacedCopy,
  agreedMs: number,
): string[] {
  const { automatic, at, backupAt } = record;
  const mayLackWrites = mayHaveNewerWrites(record);
  const ttlMs = mayLackWrites ? lossProblemTtlMs : rollbackProblemTtlMs;
  if (!automatic || agreedMs - timestampMs(at) > ttlMs) return [];
  const { hostname, lastSeenAt } = automatic;
  const [from, until] = [backupAt, lastSeenAt].map((time) => utcTimeText(timestampMs(time)));
  const fact = `Skep has restored volume ${volume.id} after the loss of node ${hostname}, and it is now on node ${volume.home?.hostname}`;
  if (!mayLackWrites)
    return [
      fact,
      `no writes are missing, since the old copy has the same content as the backup of ${from}`,
    ];
  return [
    fact,
    `the writes from ${from} to ${until} are missing`,
    ...releaseClauses(view, volume, record),
    "if that host returns, its copy is kept, with those writes and any later ones that it took while cut off",
  ];
}

/** Warns if the volume's stack was deployed between the backup and the automatic restore. */
export function releaseClauses(view: StoreView, volume: Volume, record: ReplacedCopy): string[] {
  const stack = record.automatic ? ownerOf(view, volume) : "";
  const numbers = releasesOf(view, stack)
    .filter((release) => {
      const endedMs = agreedNowMs(view, timestampMs(release.endedAt));
      const isBetween = endedMs > timestampMs(record.backupAt) && endedMs <= timestampMs(record.at);
      const hasChanges = release.steps.some(({ action }) => action !== "STEP_KEEP");
      return isBetween && hasChanges && hasSucceeded(release);
    })
    .map(({ number }) => number)
    .sort((a, b) => a - b);
  if (numbers.length === 0) return [];
  const [noun, verb] = numbers.length === 1 ? ["release", "was"] : ["releases", "were"];
  return [
    `${noun} ${fewNames(numbers.map(String))} of stack ${stack} ${verb} deployed after the backup, so the data's schema may be older than the code`,
  ];
}
