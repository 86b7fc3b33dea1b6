import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { archiveName } from "../../api/syntax/project-files/cipher.ts";
import type { Clock } from "../../base/clock.ts";
import { invalidArgument } from "../../base/errors.ts";
import { createImage } from "../../image/commit/create-image.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { archiveImageOf } from "../../model/project-files.ts";
import { stackOfSpec } from "../../model/releases.ts";
import { ClusterImageInventory, canServe } from "../../platform/images/manager/image-inventory.ts";
import type { ProjectArchives } from "../../rest/backend/project-files.ts";
import type { StoreView } from "../../store/store-view.ts";

/**
 * A new archive is unreferenced until its release is created, so it is protected from garbage collection for this long.
 */
const holdMs = 30 * 60_000;

/** Stores the encrypted archives of project files as images, so that they are distributed between nodes like images. */
export function projectArchives(
  viewOf: () => StoreView,
  images: ImageStore,
  clock: Clock,
): Pick<ProjectArchives, "find" | "store"> {
  const inventory = new ClusterImageInventory();
  return {
    async find(stack, keys) {
      const view = viewOf();
      // Each archive has a secret, which contains its encryption key and names its image.
      const isImageAvailable = (image: string) =>
        inventory.find(view.all("node"), image).some(({ node }) => canServe(node));
      const available = [...view.all("secret")].filter(
        (secret) =>
          stackOfSpec(secret.spec) === stack && isImageAvailable(archiveImageOf(secret) ?? ""),
      );
      return keys.map((key) => {
        const secret = available.find(({ spec }) => spec && key.equals(spec.data));
        return archiveImageOf(secret) ?? "";
      });
    },
    async store(stack, archive, size) {
      const pack = (await import("tar-stream")).default.pack();
      pipeline(
        requireExactSize(archive, size),
        pack.entry({ name: archiveName, size, mode: 0o600 }),
      ).then(
        () => pack.finalize(),
        (error: Error) => pack.destroy(error),
      );
      const image = {
        name: "",
        author: "",
        createdBy: "skep deploy",
        config: {},
        base: { os: "linux", architecture: "" },
        createdAtMs: clock.now(),
        comment: `encrypted files of the stack ${stack}`,
      };
      // Avoids an unhandled error if packing fails before reading starts. The first read then throws the error.
      const layer = Readable.from(
        pack.on("error", () => {}),
        { objectMode: false },
      );
      const { id } = await createImage(images, image, layer);
      images.hold(id, AbortSignal.timeout(holdMs));
      // A spare image is garbage-collected once nothing uses it.
      await images.update(id, (stored) => ({ ...stored, isSpare: true }));
      return id;
    },
  };
}

async function* requireExactSize(
  source: AsyncIterable<Buffer>,
  size: number,
): AsyncGenerator<Buffer> {
  let left = size;
  for await (const chunk of source) {
    left -= chunk.length;
    if (left < 0) break;
    yield chunk;
  }
  if (left !== 0) throw invalidArgument(`the archive does not have ${size} bytes`);
}
