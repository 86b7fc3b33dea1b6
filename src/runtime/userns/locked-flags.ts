import { mountOf, readMountTable } from "../../base/kernel/mount-table.ts";
import { realPaths } from "../../base/user-paths/path-answers.ts";
import type { OciMount } from "../oci/oci-types.ts";

const lockedFlags = ["ro", "nosuid", "nodev", "noexec"];

/**
 * Adds the restrictions of their sources to bind mounts. runc remounts them with only the given options, and in a user
 * namespace the kernel refuses a remount that would drop a restriction.
 */
export async function withLockedFlags(mounts: readonly OciMount[]): Promise<OciMount[]> {
  const table = await readMountTable();
  const binds = mounts.filter(({ type }) => type === "bind");
  const sources = await realPaths(binds.map(({ source }) => source));
  return mounts.map((mount) => {
    const source = sources[binds.indexOf(mount)];
    if (source === undefined) return mount;
    const holder = mountOf(table, source);
    const locked = lockedFlags.filter((flag) => holder?.options.includes(flag));
    return { ...mount, options: [...mount.options, ...locked] };
  });
}
