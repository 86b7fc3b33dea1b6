import { posix } from "node:path";
import { failedPrecondition } from "../../base/errors.ts";
import { hasMountSetattr } from "../../base/kernel/mount-setattr.ts";
import { type MountEntry, mountOf, readMountTable } from "../../base/kernel/mount-table.ts";
import { realPaths } from "../../base/user-paths/path-answers.ts";
import type { MountSpec } from "../container-spec.ts";
import type { OciSpec } from "./oci-types.ts";

/** What the host has at the sources of a container's bind mounts. */
export interface HostMounts {
  readonly table: readonly MountEntry[];
  /** The source of each read-only bind mount, without symbolic links. */
  readonly realSources: ReadonlyMap<string, string>;
  readonly hasSetattr: boolean;
}

/**
 * runc applies `ro` by a remount, which lifts all other flags of the source. Containers rely on that for `noexec`,
 * `nodev` and `nosymfollow`, as when they run a script from a hardened /tmp.
 */
const keptFlags = ["nosuid"];

/** Makes the read-only ones of a user's bind mounts read-only throughout. Throws like `planReadOnlyBinds`. */
export async function withReadOnlyBinds(
  config: OciSpec,
  mounts: readonly MountSpec[],
): Promise<OciSpec> {
  const sources = mounts.filter(isReadOnlyBind).map(({ source }) => source);
  if (sources.length === 0) return config;
  const real = await realPaths(sources);
  return planReadOnlyBinds(config, mounts, {
    table: await readMountTable(),
    realSources: new Map(sources.map((source, index) => [source, real[index] ?? source])),
    hasSetattr: hasMountSetattr(),
  });
}

/** Pure. Throws FAILED_PRECONDITION if a mount insists on read-only submounts, which the kernel cannot promise. */
export function planReadOnlyBinds(
  config: OciSpec,
  mounts: readonly MountSpec[],
  host: HostMounts,
): OciSpec {
  const readonlyPaths = [...config.linux.readonlyPaths];
  const changed = config.mounts.map((oci) => {
    const mount = mounts.find(({ target }) => posix.resolve(target) === oci.destination);
    if (mount === undefined || !isReadOnlyBind(mount)) return oci;
    const source = host.realSources.get(mount.source) ?? mount.source;
    const holder = mountOf(host.table, source);
    const options = [...oci.options, ...keptFlags.filter((flag) => holder?.options.includes(flag))];
    if (mount.submounts === "writable" || !options.includes("rbind")) return { ...oci, options };
    if (host.hasSetattr) return { ...oci, options: [...options, "rro"] };
    if (mount.submounts === "readonly") {
      throw failedPrecondition(
        `mount ${oci.destination}: bind-recursive=readonly needs Linux 5.12 or later; leave it out, or upgrade this node`,
      );
    }
    // runc mounts each of these paths onto itself, which a shared mount would pass on to the host.
    if (!options.some((option) => option.endsWith("shared"))) {
      const isOwn = (path: string) => deepestAt(config, path) === oci.destination;
      const paths = submountsOf(host.table, source).map((to) => posix.join(oci.destination, to));
      readonlyPaths.push(...paths.filter(isOwn));
    }
    return { ...oci, options };
  });
  return { ...config, mounts: changed, linux: { ...config.linux, readonlyPaths } };
}

function isReadOnlyBind({ type, readOnly }: MountSpec): boolean {
  return type === "bind" && readOnly;
}

// The relative paths of the writable mounts below a folder, parents first. A user's FUSE mount shuts out even root, and
// a look at an automount point would mount it.
function submountsOf(table: readonly MountEntry[], folder: string): string[] {
  return table
    .filter((entry) => entry.mountPoint !== folder && isWithin(entry.mountPoint, folder))
    .filter((entry) => !entry.options.includes("ro") && !/^(fuse\.|autofs$)/.test(entry.fileSystem))
    .filter((entry) => mountOf(table, entry.mountPoint) === entry)
    .map(({ mountPoint }) => posix.relative(folder, mountPoint))
    .sort();
}

function deepestAt({ mounts }: OciSpec, path: string): string | undefined {
  const above = mounts.map(({ destination }) => destination).filter((one) => isWithin(path, one));
  return above.sort((a, b) => b.length - a.length)[0];
}

function isWithin(path: string, folder: string): boolean {
  return folder === "/" || path === folder || path.startsWith(`${folder}/`);
}
