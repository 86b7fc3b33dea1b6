import { constants, type Stats } from "node:fs";
import { lstat, readdir } from "node:fs/promises";
import type { StepResult } from "../../image/step-cache.ts";
import type { CopyAction } from "../dockerfile/plan.ts";
import type { BuildDeps } from "./build-deps.ts";
import { makeStep } from "./make-step.ts";

type Entry = Pick<Stats, "mode" | "uid" | "gid">;

/**
 * COPY --link makes a layer that does not depend on those below. That layer would replace a symlink such as Debian's
 * /bin, or reset the mode of /tmp. In such a case the step is a plain COPY, as with dockerd's overlay2.
 */
export async function makeLinkedCopy(
  action: CopyAction,
  place: Parameters<typeof makeStep>[1],
  deps: BuildDeps,
): Promise<StepResult> {
  const { folder, parent, section } = place;
  // "Using cache" must not be shown for a layer that is then not used.
  const output: string[] = [];
  const write = async (text: string) => void output.push(text);
  const result = await makeStep(action, { ...place, section: { write } }, deps);
  if (result.layer !== undefined) {
    const layer = Buffer.from(deps.images.layers.path(result.layer.diffId));
    const below = Buffer.from(await folder.overlay(parent.folders));
    if (!(await liesCleanlyOn(layer, below)))
      return await makeStep({ ...action, link: false }, place, deps);
  }
  for (const text of output) await section.write(text);
  return result;
}

/** Pure: what an entry of a layer does to the one of its name below. In a conflict, a plain COPY may give other files. */
export function overlapOf(upper: Entry, lower: Entry): "replace" | "merge" | "conflict" {
  const { S_IFMT, S_IFDIR, S_IFREG } = constants;
  if ((upper.mode & S_IFMT) !== S_IFDIR)
    return (lower.mode & S_IFMT) === S_IFREG ? "replace" : "conflict";
  const isAlike = upper.mode === lower.mode && upper.uid === lower.uid && upper.gid === lower.gid;
  return isAlike ? "merge" : "conflict";
}

/** Whether the layer only adds names and replaces files. It enters real folders only, so no symlink leads it out. */
async function liesCleanlyOn(layer: Buffer, below: Buffer): Promise<boolean> {
  // Names need not be UTF-8.
  const existing = new Set(await readdir(below, "latin1"));
  for (const name of await readdir(layer, "latin1")) {
    if (!existing.has(name)) continue;
    const within = (path: Buffer) => Buffer.concat([path, Buffer.from(`/${name}`, "latin1")]);
    const overlap = overlapOf(await lstat(within(layer)), await lstat(within(below)));
    if (overlap === "conflict") return false;
    if (overlap === "merge" && !(await liesCleanlyOn(within(layer), within(below)))) return false;
  }
  return true;
}
