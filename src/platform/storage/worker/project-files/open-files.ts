import { closeSync, createReadStream, fstatSync, readSync } from "node:fs";
import { Readable } from "node:stream";
import { readArchive } from "../../../../api/syntax/project-files/archive.ts";
import { archiveName, cipherOf, saltBytes } from "../../../../api/syntax/project-files/cipher.ts";
import { ClusterError } from "../../../../base/errors.ts";
import { openInRoot, openPathOnly } from "../../../../base/kernel/open-in-root.ts";
import type { Secret } from "../../../../gen/skep/Secret.ts";
import type { ImageStore } from "../../../../image/image-store.ts";
import { archiveImageOf } from "../../../../model/project-files.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { TaskImages } from "../../../images/worker/task-images.ts";
import type { ProjectFiles } from "./sync-files.ts";

export interface OpenFilesDeps {
  readonly images: Pick<ImageStore, "lease" | "layerPaths">;
  readonly taskImages: Pick<TaskImages, "obtain" | "isInCluster">;
}

/**
 * Opens the project files in a secret. A large archive is stored encrypted in an image, with the key in the secret, and
 * is fetched from other nodes only when read.
 */
export function openFiles(secret: Secret, deps: OpenFilesDeps, signal: AbortSignal): ProjectFiles {
  const data = Buffer.from(secret.spec?.data ?? []);
  const image = archiveImageOf(secret);
  return {
    version: secret.id,
    // Web servers derive ETags from the mtime, so it must be the same on all nodes.
    time: new Date(timestampMs(secret.meta?.createdAt)),
    read: () =>
      readArchive(image ? decryptArchive(image, data, deps, signal) : Readable.from([data])),
  };
}

async function* decryptArchive(
  id: string,
  key: Buffer,
  { images, taskImages }: OpenFilesDeps,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const notFoundError = () =>
    new ClusterError("NOT_FOUND", "no node has them; run `skep deploy` in the project again");
  if (!(await taskImages.isInCluster(id))) throw notFoundError();
  const fd = await images.lease(async () => {
    const [layer] = images.layerPaths(await taskImages.obtain(id, "", signal));
    return layer !== undefined && hasArchive(layer) ? openInRoot(layer, archiveName) : undefined;
  });
  if (fd === undefined) throw notFoundError();
  const salt = Buffer.alloc(saltBytes);
  readSync(fd, salt);
  const cipher = cipherOf(key, salt);
  for await (const chunk of createReadStream("", { fd, start: saltBytes, signal }))
    yield cipher.update(chunk);
}

// The image id comes from a user-controlled label, so check that the archive is a regular file and not a device.
function hasArchive(layer: string): boolean {
  const fd = openInRoot(layer, archiveName, openPathOnly);
  if (fd === undefined) return false;
  const isFile = fstatSync(fd).isFile();
  closeSync(fd);
  return isFile;
}
