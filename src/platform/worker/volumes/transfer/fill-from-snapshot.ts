import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";

export interface SnapshotRequest {
  readonly order: VolumeOrder;
  readonly snapshotId: string;
  /** Becomes the volume's data. It exists and is empty. */
  readonly folder: string;
  /** An empty folder on the same disk, which is removed afterwards. */
  readonly workFolder: string;
  readonly onProgress: (doneBytes: number, totalBytes: number) => void;
  /** Aborted when the restore is cancelled, or the disk is nearly full. */
  readonly signal: AbortSignal;
}

/** Fills a folder from a backup, and need not sync it. The message of its error is shown to the user. */
export type FillFromSnapshot = (request: SnapshotRequest) => Promise<unknown>;
