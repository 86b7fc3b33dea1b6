// biome-ignore lint/performance/noBarrelFile: it stands in for the whole module.
export {
  syncFileSystem,
  WrittenFileSystems,
} from "../../../../src/base/kernel/sync-file-system.ts";

/** The simulated disks lose nothing. `test/integration/hosts` cuts the power of real ones. */
export async function syncFileSystemOf(): Promise<void> {}
