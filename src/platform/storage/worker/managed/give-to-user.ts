import { chown, readdir } from "node:fs/promises";
import { resolveUser } from "../../../../runtime/container/create-container.ts";
import { type ImageFolder, withImage } from "../../../../worker/volumes/fill-volume.ts";

/**
 * Makes the container's user the owner of an empty volume. Without the volume, a server would have created its data
 * directory itself, so the image may have no folder from which to take an owner.
 */
export async function giveToUser(
  folder: string,
  user: string,
  { layerPaths, viewFolder }: Omit<ImageFolder, "target">,
): Promise<void> {
  if (user === "" || (await readdir(folder)).length > 0) return;
  await withImage(layerPaths, viewFolder, async (root) => {
    const { uid, gid } = resolveUser(root, user, []);
    await chown(folder, uid, gid);
  });
}
