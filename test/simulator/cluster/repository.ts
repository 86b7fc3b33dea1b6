import type { SavedVolume } from "../../../src/gen/skep/SavedVolume.ts";
import type { SimNetwork } from "../world/sim-network.ts";
import type { SimCopy } from "./volume-oracle.ts";

/** The repository's name in the simulated network. */
export const repositoryHost = "repository";

export function reachesRepository(network: SimNetwork, host: string): boolean {
  return network.works(host, repositoryHost) && network.works(repositoryHost, host);
}

/** The complete backups of a simulated cluster. */
export class SimRepository {
  /** The backups of each instant, oldest first. */
  readonly sets: (readonly SavedVolume[])[] = [];
  readonly #rows = new Map<string, number>();

  /** Returns the ids of the snapshots. */
  save(copies: readonly SimCopy[]): string[] {
    const set = copies.map(({ name, rows }) => {
      const snapshotId = String(this.#rows.size).padStart(64, "0");
      this.#rows.set(snapshotId, rows);
      return { ref: name, snapshotId, diskBytes: 4096 };
    });
    this.sets.push(set);
    return set.map(({ snapshotId }) => snapshotId);
  }

  rowsOf(snapshotId: string): number | undefined {
    return this.#rows.get(snapshotId);
  }
}
