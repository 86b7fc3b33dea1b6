import { chmod, lstat, mkdir, readdir, rmdir, unlink, writeFile } from "node:fs/promises";
import { invalidArgument } from "../../base/errors.ts";
import { resolveInRoot } from "../files/resolve-path.ts";

export interface MountPoint {
  readonly target: string;
  readonly isFolder: boolean;
}

/** An entry of the upper folder that exists only for the sake of a mount. */
interface Trace {
  readonly name: string;
  /** Whether the image lacks it. Otherwise overlayfs has copied it from a lower layer, as the parent of a new one. */
  readonly isNew: boolean;
  readonly changedMs: number;
  readonly below: readonly Trace[];
}

/**
 * Creates the missing mount points of a step in its root, which is an overlay with the empty folder `upper`. The
 * returned function takes them out of that folder again, with their parents, unless the step has put something there.
 * It may be called only when the overlay is unmounted and the step's processes have ended.
 */
export async function makeMountPoints(
  root: string,
  upper: string,
  points: readonly MountPoint[],
): Promise<() => Promise<void>> {
  const made = new Set<string>();
  for (const { target, isFolder } of points) {
    const { path, stats } = resolveInRoot(root, target);
    if (stats !== undefined) continue;
    const parts = path.split("/");
    for (let length = 2; length <= parts.length; length += 1) {
      const part = parts.slice(0, length).join("/");
      const found = await lstat(root + part).catch(() => undefined);
      if (found?.isDirectory()) continue;
      if (found !== undefined)
        throw invalidArgument(`cannot mount at ${target}: ${part} is a file`);
      if (isFolder || length < parts.length) await makeFolder(root + part);
      else await writeFile(root + part, "", { flag: "wx" });
      made.add(part);
    }
  }
  const tracesBelow = async (folder: string): Promise<Trace[]> =>
    await Promise.all(
      (await readdir(upper + folder)).map(async (name) => {
        const path = `${folder}/${name}`;
        const found = await lstat(upper + path);
        const below = found.isDirectory() ? await tracesBelow(path) : [];
        return { name, isNew: made.has(path), changedMs: found.ctimeMs, below };
      }),
    );
  const traces = await tracesBelow("");
  return () => removeTraces(upper, traces);
}

async function makeFolder(path: string): Promise<void> {
  await mkdir(path);
  await chmod(path, 0o755);
}

// The step may have replaced any of these folders by a link, which is never followed.
async function removeTraces(folder: string, traces: readonly Trace[]): Promise<void> {
  for (const { name, isNew, changedMs, below } of traces) {
    const path = `${folder}/${name}`;
    const found = await lstat(path).catch(() => undefined);
    if (found?.isFile() && found.ctimeMs === changedMs) await unlink(path);
    if (!found?.isDirectory()) continue;
    await removeTraces(path, below);
    // This fails if the folder has more in it.
    if (isNew || found.ctimeMs === changedMs) await rmdir(path).catch(() => {});
  }
}
