import { tryCommand } from "../../base/command.ts";
import { cgroupFolders, removeCgroups } from "../cgroups/cgroup-paths.ts";
import type { Limiter } from "../limiter.ts";
import { exists } from "./adopt-containers.ts";
import { type MakerDeps, removeFolders } from "./make-container.ts";

/** Removes the processes, cgroups and files of a container in any state, including an incomplete one. */
export async function destroyContainer(
  id: string,
  hasExited: boolean,
  { layout, host, cgroupParent, runcPath, limiter }: MakerDeps & { readonly limiter: Limiter },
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
  await removeFolders(folders);
}
