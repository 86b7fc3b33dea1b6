/** One kind of things on a disk. Sizes are bytes in whole blocks. */
export interface DiskUseJson {
  Count: number;
  Active: number;
  Size: number;
  /** What POST /system/prune would free. */
  Reclaimable: number;
}

interface NodeAnswerJson {
  /** "" outside a swarm. */
  NodeID: string;
  Hostname: string;
  /** Why figures are missing, or why images have stayed; otherwise "". */
  Error: string;
  DiskSize: number;
  DiskFree: number;
}

/** An element of GET /system/disks */
export interface NodeDiskJson extends NodeAnswerJson {
  Images: DiskUseJson;
  Containers: DiskUseJson;
  Volumes: DiskUseJson;
  BuildCache: DiskUseJson;
  OtherSize: number;
  Largest: { Type: string; Name: string; Size: number }[];
}

/** An element of POST /system/prune */
export interface NodePruneJson extends NodeAnswerJson {
  ImagesDeleted: number;
  SpaceReclaimed: number;
}
