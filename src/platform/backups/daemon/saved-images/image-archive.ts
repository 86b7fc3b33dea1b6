import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import tar from "tar-stream";
import { ClusterError } from "../../../../base/errors.ts";
import { readTar } from "../../../../base/tar/read-tar.ts";
import { blobPath } from "../../../../image/archive/archive-writer.ts";
import type { ImageOffer } from "../../../../image/peers/image-offer.ts";
import { isDigest } from "../../../../image/reference.ts";
import type { OpenImage } from "../../../images/worker/image-source.ts";
import { convertFiles, gapBytes, isConvertible } from "./plain-files.ts";

/** In addition to the files of `docker save`, an archive lists its layers in the format that nodes exchange. */
const layersFile = "layers.json";
/** If present, the layer after this file holds decrypted project files, and this key re-encrypts them on restore. */
const keyFile = "files.key";
const documentBytesMax = 8 * 1024 * 1024;

/**
 * Packs an image into a tar archive for the backup repository. Fails with DATA_LOSS if a blob does not match its
 * digest. `filesKey` is set if the image holds the encrypted files of a project.
 */
export async function* packImage(
  id: string,
  { offer, read }: OpenImage,
  filesKey?: Uint8Array,
): AsyncGenerator<Uint8Array> {
  const pack = tar.pack();
  // A fixed mtime lets restic deduplicate chunks across versions of the image.
  const add = (name: string, size: number, content: Iterable<Buffer> | AsyncIterable<Buffer>) =>
    pipeline(content, pack.entry({ name, size, mtime: new Date(0) }));
  const addJson = (name: string, value: unknown) => {
    const bytes = Buffer.from(JSON.stringify(value));
    return add(name, bytes.length, [bytes]);
  };
  const fill = async (): Promise<void> => {
    const {
      layers,
      documents: [config = Buffer.alloc(0)],
    } = offer;
    if (filesKey !== undefined && isConvertible(layers)) {
      // Project files are stored decrypted, so that restic can deduplicate them. That adds `gapBytes` of padding.
      await add(blobPath(id), config.length, verifyDigest(id, config.length, [config]));
      await addJson(layersFile, layers);
      await add(keyFile, filesKey.length, [Buffer.from(filesKey)]);
      for (const { blob, size } of layers)
        await add(
          blobPath(blob),
          size + gapBytes,
          convertFiles("plain", filesKey, verifyDigest(blob, size, read(blob, 0))),
        );
      return pack.finalize();
    }
    const distinctBlobs = new Map(layers.map((layer) => [layer.blob, layer.size]));
    for (const [blob, size] of distinctBlobs) {
      await add(blobPath(blob), size, verifyDigest(blob, size, read(blob, 0)));
    }
    await add(blobPath(id), config.length, verifyDigest(id, config.length, [config]));
    await addJson(layersFile, layers);
    await addJson("manifest.json", [
      { Config: blobPath(id), RepoTags: [], Layers: layers.map(({ blob }) => blobPath(blob)) },
    ]);
    pack.finalize();
  };
  const filled = fill();
  filled.catch((error: Error) => pack.destroy(error));
  try {
    for await (const chunk of pack) yield chunk as Uint8Array;
  } catch (error) {
    await filled; // Prefer the writer's error, which is the root cause.
    throw error;
  }
}

/** Writes each layer of an archive to a file that has its digest as its name. Throws DATA_LOSS. */
export async function unpackImage(
  id: string,
  archive: AsyncIterable<Uint8Array>,
  folder: string,
): Promise<ImageOffer> {
  const blobs = new Set<string>();
  let config: Buffer | undefined;
  let key: Buffer | undefined;
  let layers: ImageOffer["layers"] | undefined;
  for await (const {
    header: { name, size },
    content,
  } of readTar(archive)) {
    const blob = name.replace("blobs/sha256/", "sha256:");
    const isSmall = size <= documentBytesMax;
    if (name === layersFile && isSmall) layers = JSON.parse(String(await buffer(content)));
    else if (name === keyFile && isSmall) key = await buffer(content);
    else if (blob === id && isSmall) config = await buffer(verifyDigest(id, size, content));
    else if (isDigest(blob)) {
      await writeFile(join(folder, blob), restoreLayer(blob, size, content, key));
      blobs.add(blob);
    }
  }
  if (config && layers?.every(({ blob }) => blobs.has(blob)))
    return { documents: [config], layers };
  throw new ClusterError("DATA_LOSS", "its archive is incomplete");
}

function restoreLayer(
  blob: string,
  size: number,
  content: AsyncIterable<Buffer>,
  key: Buffer | undefined,
): AsyncGenerator<Buffer> {
  return key
    ? verifyDigest(blob, size - gapBytes, convertFiles("layer", key, content))
    : verifyDigest(blob, size, content);
}

async function* verifyDigest(
  digest: string,
  size: number,
  chunks: Iterable<Buffer> | AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  const hash = createHash("sha256");
  let bytes = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    bytes += chunk.length;
    if (bytes > size) break;
    yield chunk;
  }
  if (bytes === size && `sha256:${hash.digest("hex")}` === digest) return;
  throw new ClusterError("DATA_LOSS", `its content ${digest} is damaged`);
}
