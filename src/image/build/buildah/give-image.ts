import { createHash } from "node:crypto";
import { mkdir, readlink, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import tar from "tar-stream";
import { must } from "../../../base/assert.ts";
import type { Image } from "../../image.ts";
import type { StoredLayer } from "../../image-index.ts";
import type { ImageStore } from "../../image-store.ts";
import type { BaseImage } from "../base-images.ts";
import type { Buildah, RunOptions } from "./buildah.ts";
import { baseConfig } from "./image-configs.ts";

export interface Exchange extends RunOptions {
  readonly images: Pick<
    ImageStore,
    "content" | "withContent" | "storedImages" | "add" | "layerPaths"
  >;
  readonly buildah: Buildah;
}

/** A base image as buildah knows it. */
export interface GivenImage {
  /** Buildah's id, without "sha256:". */
  readonly id: string;
  readonly original: Image;
  /** The layers of the store, by the diff ids that buildah has for them. */
  readonly layers: ReadonlyMap<string, StoredLayer>;
}

/** A layer of one empty file, which stands for a layer of the store. */
interface Placeholder {
  readonly layer: StoredLayer;
  readonly archive: Buffer;
  readonly diffId: string;
  /** The folder of the store. Undefined if a higher layer is the same, because overlayfs refuses a folder twice. */
  readonly folder: string | undefined;
}

/**
 * Makes an image of the store known to buildah without copying its files. Buildah gets a placeholder for each layer,
 * whose folder is then replaced by a link into the store (decision 0046).
 */
export async function giveImage(
  { image, layers }: BaseImage,
  exchange: Exchange,
): Promise<GivenImage> {
  const { images, buildah, cwd } = exchange;
  const folders = images.layerPaths(image).reverse();
  const placeholders = await Promise.all(
    folders.map((folder, index) =>
      placeholderOf(
        must(layers[index], "a layer"),
        folders.includes(folder, index + 1) ? undefined : folder,
      ),
    ),
  );
  const config = Buffer.from(
    baseConfig(
      image,
      placeholders.map(({ diffId }) => diffId),
    ),
  );
  const id = sha256(config);
  await buildah.importOnce(id, async () => {
    await writeImageFolder(join(cwd, `base-${id}`), config, placeholders);
    await buildah.run(["pull", "--quiet", `dir:base-${id}`], exchange);
    await linkLayers(placeholders, buildah);
  });
  return {
    id,
    original: image,
    layers: new Map(placeholders.map(({ diffId, layer }) => [diffId, layer])),
  };
}

async function placeholderOf(layer: StoredLayer, folder: string | undefined): Promise<Placeholder> {
  const pack = tar.pack();
  pack.entry(
    { name: `${layer.diffId}${folder === undefined ? "-repeated" : ""}`, mtime: new Date(0) },
    "",
  );
  pack.finalize();
  const archive = await buffer(pack);
  return { layer, folder, archive, diffId: `sha256:${sha256(archive)}` };
}

/** Writes an image in the format of the transport "dir:". */
async function writeImageFolder(
  folder: string,
  config: Buffer,
  placeholders: readonly Placeholder[],
): Promise<void> {
  const write = async (type: string, bytes: Buffer) => {
    await writeFile(join(folder, sha256(bytes)), bytes);
    return {
      mediaType: `application/vnd.docker.${type}`,
      digest: `sha256:${sha256(bytes)}`,
      size: bytes.length,
    };
  };
  await mkdir(folder);
  const manifest = {
    schemaVersion: 2,
    mediaType: "application/vnd.docker.distribution.manifest.v2+json",
    config: await write("container.image.v1+json", config),
    layers: await Promise.all(
      placeholders.map(({ archive }) => write("image.rootfs.diff.tar", archive)),
    ),
  };
  await writeFile(join(folder, "manifest.json"), JSON.stringify(manifest));
}

async function linkLayers(placeholders: readonly Placeholder[], buildah: Buildah): Promise<void> {
  let id = "";
  for (const { archive, folder } of placeholders) {
    // This is how containers/storage names a layer. With another rule, creating the link fails.
    id = id === "" ? sha256(archive) : sha256(`${id}+${sha256(archive)}`);
    const path = join(buildah.layersFolder, id, "diff");
    const target = folder ?? `${path}-empty`;
    if ((await readlink(path).catch(() => "")) === target) continue;
    await rm(path, { recursive: true, force: true });
    await symlink(target, path);
    if (folder === undefined) await mkdir(target, { recursive: true });
  }
}

function sha256(content: Buffer | string): string {
  return createHash("sha256").update(content).digest("hex");
}
