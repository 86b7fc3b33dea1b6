import type { EpochEnd } from "../../rpc/discovery/announcement.ts";
import type { StoredEpoch } from "../state/member-file.ts";

// Each start of a manager begins an epoch with a random id. Two copies of a manager share the epochs before the copy was
// made, and differ from then on, although their Raft terms and indexes may be equal.

/** Earlier epochs are forgotten. A worker that has missed so many needs `swarm reconnect` if the manager moves. */
const epochsMax = 32;

export function withEpoch(epochs: readonly StoredEpoch[], next: StoredEpoch): StoredEpoch[] {
  return [...epochs, next].slice(-epochsMax);
}

/** How far a log that now ends at `lastIndex` got in each of its epochs. */
export function epochEnds(epochs: readonly StoredEpoch[], lastIndex: number): EpochEnd[] {
  return epochs.map(({ id }, at) => ({ id, lastIndex: epochs[at + 1]?.bootIndex ?? lastIndex }));
}
