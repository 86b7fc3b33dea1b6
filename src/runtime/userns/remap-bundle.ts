import { fchownSync, fstatSync } from "node:fs";
import { mkdir, mkdtemp, readFile, realpath, stat, statfs, writeFile } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { must } from "../../base/assert.ts";
import { runCommand } from "../../base/command.ts";
import { mount, mountFlags } from "../../base/kernel/linux.ts";
import type { OciMount, OciSpec } from "../oci/oci-types.ts";
import { mountOverlay } from "../rootfs/mount-overlay.ts";
import { hostOwner, type IdMaps } from "./id-map.ts";
import { type MapPath, withIdmappedMounts } from "./idmapped-mounts.ts";
import { withLockedFlags } from "./locked-flags.ts";
import { remapOciSpec } from "./remap-spec.ts";

/** Types of statfs(2). */
const tmpfsMagic = 0x01021994;
const overlayMagic = 0x794c7630;

export interface BundleRemap {
  readonly maps: IdMaps;
  readonly namespacePath: string;
  /** The user namespace for idmapped mounts. */
  readonly mountMapPath: string;
  /** A mount point that the container's root user can reach. */
  readonly folder: string;
  /** The folder in which relative paths of overlay mounts begin. */
  readonly layersFolder: string;
}

/**
 * Moves the bundle in the working directory, which another program has made, into the containers' user namespace.
 * This process must have the container's standard streams, and a mount namespace that ends with the container.
 */
export async function remapBundle(remap: BundleRemap): Promise<void> {
  const { maps, folder } = remap;
  const config = JSON.parse(await readFile("config.json", "utf8")) as OciSpec;
  config.process.user.additionalGids ??= [];
  await mkdir(folder, { recursive: true });
  mount("tmpfs", folder, "tmpfs", 0, "mode=0755");
  const mounts: OciMount[] = [];
  await withIdmappedMounts(join(folder, "idmapped"), remap.mountMapPath, async (map) => {
    const expose = async (source: string, name: string): Promise<string> => {
      const target = join(folder, name);
      await ((await stat(source)).isDirectory() ? mkdir(target) : writeFile(target, ""));
      mount(await remapped(source, map, remap), target, "", mountFlags.bind, "");
      return target;
    };
    config.root.path = await expose(config.root.path, "rootfs");
    for (const [index, one] of config.mounts.entries()) {
      const options = one.options ?? [];
      const source =
        one.type === "overlay" ? await remappedOverlay(options, map, remap) : one.source;
      if (one.type === "overlay")
        mounts.push({
          ...one,
          type: "bind",
          source,
          options: ["bind", options.includes("ro") ? "ro" : "rw"],
        });
      else if (one.type === "bind")
        mounts.push({ ...one, options, source: await expose(source, String(index)) });
      else mounts.push(one);
    }
  });
  config.mounts = await withLockedFlags(mounts);
  await writeFile(
    "config.json",
    JSON.stringify(remapOciSpec(config, maps, remap.namespacePath, new Map())),
  );
  // Only the owner of the pipes may open /dev/stdout.
  const { uid, gid } = hostOwner(maps, config.process.user);
  for (const fd of [0, 1, 2]) if (fstatSync(fd).isFIFO()) fchownSync(fd, uid, gid);
}

/** Another path of the same file or folder, at which it has remapped owners. */
async function remapped(source: string, map: MapPath, remap: BundleRemap): Promise<string> {
  const path = await realpath(source);
  const { type } = await statfs(path);
  // tmpfs has idmapped mounts only since Linux 6.3. It holds files such as /etc/hosts, which everybody may read.
  if (type === tmpfsMagic) return path;
  if (type !== overlayMagic) return await map(path);
  const { stdout } = await runCommand("findmnt", [
    "--json",
    "--output=TARGET,FSROOT,OPTIONS",
    "--target",
    path,
  ]);
  const { filesystems } = JSON.parse(stdout) as {
    filesystems: Record<"target" | "fsroot" | "options", string>[];
  };
  const { target, fsroot, options } = must(filesystems.at(-1), "the mount of a path");
  return join(
    await remappedOverlay(options.split(","), map, remap),
    fsroot,
    relative(target, path),
  );
}

// An overlay mount cannot be idmapped, so it is made once more from idmapped layers.
async function remappedOverlay(
  options: readonly string[],
  map: MapPath,
  remap: BundleRemap,
): Promise<string> {
  const pathsOf = (name: string): string[] =>
    options
      .flatMap((option) =>
        option.startsWith(`${name}=`) ? option.slice(name.length + 1).split(":") : [],
      )
      .map((path) => resolve(remap.layersFolder, path));
  const [upper] = pathsOf("upperdir");
  // With many layers, containers/storage mounts file descriptors. It lists the paths beside the upper folder.
  const lowers =
    upper !== undefined && options.some((option) => /^lowerdir=\d+:/.test(option))
      ? (await readFile(join(dirname(upper), "lower"), "utf8"))
          .split(":")
          .map((path) => join(remap.layersFolder, path))
      : pathsOf("lowerdir");
  const layers: string[] = [];
  for (const path of lowers) layers.push(await remapped(path, map, remap));
  const target = await mkdtemp(join(remap.folder, "overlay"));
  if (upper === undefined) mountOverlay(layers, target);
  else {
    const work = await mkdtemp(join(dirname(upper), "work"));
    const parent = await map(dirname(upper));
    mountOverlay(layers, target, {
      upper: join(parent, basename(upper)),
      work: join(parent, basename(work)),
    });
  }
  return target;
}
