import type { DiskReport } from "../gen/skep/DiskReport.ts";

/** A report lists this many of the largest things on a node's disk. */
export const largestMax = 10;

/** A report without figures. */
export const emptyDiskReport: DiskReport = {
  nodeId: "",
  hostname: "",
  error: "",
  images: null,
  containers: null,
  volumes: null,
  buildCache: null,
  otherBytes: 0,
  diskBytes: 0,
  freeBytes: 0,
  removedImages: 0,
  freedBytes: 0,
  largest: [],
};
