const inodesFree = { share: 0.1, max: 200_000 };
/** Steps of builds take longer to repeat than an image takes to fetch, so their cache goes only at half the mark. */
export const cacheMarkFactor = 0.5;

export interface CollectorOptions {
  /** How long something must have been unneeded; 0 = nothing is removed for its age. */
  readonly ageMs: number;
  /** The space to keep free is the smaller of these. 0 = nothing is removed for a full disk. */
  readonly free: { readonly share: number; readonly bytesMax: number };
}

/** The figures of statfs(2). */
export interface Disk {
  readonly bsize: number;
  readonly blocks: number;
  readonly bavail: number;
  readonly files: number;
  readonly ffree: number;
}

export function keepsSpaceFree({ free }: CollectorOptions): boolean {
  return free.share > 0 && free.bytesMax > 0;
}

/** Pure: whether less than `factor` times the mark is free, of the space or of the inodes. */
export function isLow(disk: Disk, options: CollectorOptions, factor = 1): boolean {
  const { share, bytesMax } = options.free;
  const bytes = Math.min(disk.blocks * disk.bsize * share, bytesMax);
  const inodes = Math.min(disk.files * inodesFree.share, inodesFree.max);
  return (
    keepsSpaceFree(options) &&
    (disk.bavail * disk.bsize < bytes * factor || disk.ffree < inodes * factor)
  );
}
