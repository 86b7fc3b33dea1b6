import * as real from "../../../../src/base/kernel/mount-table.ts";

// biome-ignore lint/performance/noBarrelFile: it stands in for the whole module.
export * from "../../../../src/base/kernel/mount-table.ts";

/** The source of the tmpfs that plays a file server. */
export const nfsExport = "files:/export";

export const readMountTable: typeof real.readMountTable = async (pid) =>
  (await real.readMountTable(pid)).map((mount) =>
    mount.source === nfsExport ? { ...mount, fileSystem: "nfs4" } : mount,
  );
