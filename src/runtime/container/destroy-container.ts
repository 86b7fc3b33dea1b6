import { rm, unlink } from "node:fs/promises";
import { tryCommand } from "../../base/command.ts";
import { cgroupFolders, removeCgroups } from "../cgroups/cgroup-paths.ts";
import type { Limiter } from "../limiter.ts";
import { exists } from "./adopt-containers.ts";
import { type MakerDeps, removeRunFolders } from "./make-container.ts";

type DestroyDeps = MakerDeps & { readonly limiter: Limiter };

/** Removes the processes, cgroups and files of a container in any state, including an incomplete one. */
export async function destroyContainer(
  id: string,
  hasExited: boolean,
  deps: DestroyDeps,
): Promise<void> {
  await endRun(id, hasExited, deps);
  const { state, spec, data } = deps.layout.container(id);
  // A restarted daemon removes a folder without records.
  for (const path of [state, spec]) await unlink(path).catch(() => {});
  await rm(data, { recursive: true, force: true });
}

/** Removes the processes, cgroups and mounts of a container. Its writable layer and its log stay. */
export async function endRun(
  id: string,
  hasExited: boolean,
  { layout, host, cgroupParent, runcPath, limiter }: DestroyDeps,
): Promise<void> {
  const folders = layout.container(id);
  const cgroups = cgroupFolders(host.cgroupVersion, `${cgroupParent}/${id}`);
  // After an exit only empty cgroups and files remain, so that `runc delete` is not needed.
  const isClean = hasExited && (await removeCgroups(cgroups));
  if (!isClean && (await exists(folders.runcState))) {
    const args = ["--root", layout.runcRoot, "delete", "--force", id];
    await limiter.run(() => tryCommand(runcPath, args), { mayBlock: true });
    await removeCgroups(cgroups);
  }
  await removeRunFolders(folders);
}
