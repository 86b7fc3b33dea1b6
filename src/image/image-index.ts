import { rm, stat, writeFile } from "node:fs/promises";
import { writeFileAtomic } from "../base/atomic-file.ts";
import { isShortage } from "../base/errors.ts";
import { readJsonRecord } from "../base/json-record.ts";

const reserveStepBytes = 16 * 1024;

/** A layer of an image. `diffId` is the digest of the uncompressed layer, `blob` that of the blob that contains it. */
export interface StoredLayer {
  readonly diffId: string;
  readonly blob: string;
  readonly size: number;
  readonly mediaType: string;
  /** The total size of the layer's files. If it was not recorded, `size` stands in for it. */
  readonly fileBytes?: number;
  /** The gzipped form of the blob at the last push, so that the next push can check whether the registry has it. */
  readonly gzipped?: { readonly digest: string; readonly size: number };
}

/**
 * How a tag got here: pulled from a registry, created ("made") on this node, or copied from the node that created it.
 */
export interface TagOrigin {
  readonly kind: "pulled" | "made" | "copied";
  /** When the tag was set. A copied tag keeps the original's time. */
  readonly atMs: number;
  /** Whether the tag has been pushed since. */
  readonly isPushed?: boolean;
  /** Whether the tag was pulled automatically for a task, rather than by a user. */
  readonly isForTask?: boolean;
  /** Whether a stack deploy created the tag, which is then only needed while the deploy's release exists. */
  readonly isForRelease?: boolean;
  /** The stack of that deploy, if it was recorded. */
  readonly stack?: string;
}

/** A manifest list of which all platforms are stored. */
export interface StoredList {
  readonly digest: string;
  readonly manifests: readonly string[];
  /** The configurations and layers of all manifests. */
  readonly blobs: readonly string[];
}

/** An image as it is stored in the index file. */
export interface StoredImage {
  /** The digest of the image's configuration. */
  readonly id: string;
  /** The digest of the image's manifest; absent for an image from a `docker save` archive. */
  readonly manifest?: string;
  /** The manifest list that the image was loaded with. If set, push and save export the whole list. */
  readonly list?: StoredList;
  readonly layers: readonly StoredLayer[];
  readonly tags: readonly string[];
  /** Set for each tag when the image is added to the index. */
  readonly tagOrigins?: Readonly<Record<string, TagOrigin>>;
  /** Repository digests, such as "busybox@sha256:…". */
  readonly digests: readonly string[];
  /**
   * Whether the image may be garbage-collected when unused, because it was only fetched for tasks or has lost its tag.
   * A user's tag overrides it, so read it through `isSpare()`.
   */
  readonly isSpare?: boolean;
  /** When a spare image was last seen in use. Absent until the first check. */
  readonly usedAtMs?: number | undefined;
}

/** Reads the index file; empty when there is none. Throws DATA_LOSS when it is damaged. */
export async function readIndex(path: string): Promise<StoredImage[]> {
  const index = await readJsonRecord<{ version: number; images: StoredImage[] }>(path, {
    isValid: ({ version, images }) => version === 1 && Array.isArray(images),
    recoveryHint: "move the file away to start without images",
  });
  return index?.images ?? [];
}

/**
 * Replaces the index file atomically. A reserve file sets aside space for this, so images can be removed on a full
 * disk.
 */
export async function writeIndex(path: string, images: readonly StoredImage[]): Promise<void> {
  const text = JSON.stringify({ version: 1, images });
  const reserve = `${path}.reserve`;
  await writeFileAtomic(path, text, 0o600).catch(async (error: unknown) => {
    if (!isShortage(error)) throw error;
    await rm(reserve, { force: true });
    await writeFileAtomic(path, text, 0o600);
  });
  // Rounded up to whole steps, plus one, so that the reserve rarely needs to be rewritten.
  const bytes = (Math.ceil(text.length / reserveStepBytes) + 1) * reserveStepBytes;
  if ((await stat(reserve).catch(() => undefined))?.size === bytes) return;
  await writeFile(reserve, Buffer.alloc(bytes), { mode: 0o600 }).catch(() => {});
}

/** Adds a tag to the image `id`, and removes it from all others. */
export function withTag(images: readonly StoredImage[], id: string, tag: string): StoredImage[] {
  return images.map((image) => {
    const others = image.tags.filter((candidate) => candidate !== tag);
    return { ...image, tags: image.id === id ? [...others, tag] : others };
  });
}

/** Adds an image. If the image exists, it keeps its names and gets the new ones. */
export function withImage(images: readonly StoredImage[], added: StoredImage): StoredImage[] {
  const existing = images.find((image) => image.id === added.id);
  const digests = [...new Set([...(existing?.digests ?? []), ...added.digests])];
  const rest = images.filter((image) => image.id !== added.id);
  const tagOrigins = existing?.tagOrigins ?? {};
  // The existing manifest list stays valid only if the manifest is the same.
  const list = existing?.manifest === added.manifest ? existing?.list : undefined;
  const merged = {
    ...(list && { list }),
    ...added,
    digests,
    tagOrigins,
    tags: existing?.tags ?? [],
  };
  return added.tags.reduce((all, tag) => withTag(all, added.id, tag), [...rest, merged]);
}

/** The digests that an image has in registries, without the names of the repositories. */
export function digestsOf(image: StoredImage): string[] {
  return [...new Set(image.digests.map((name) => name.slice(name.indexOf("@") + 1)))];
}

/** The digests of all blobs that the images need. */
export function blobsOf(images: readonly StoredImage[]): Set<string> {
  return new Set(
    images.flatMap((image) => [
      image.id,
      ...digestsOf(image),
      ...listContent(image),
      ...(image.manifest === undefined ? [] : [image.manifest]),
      ...image.layers.map((layer) => layer.blob),
    ]),
  );
}

/** Drops the manifest list, for a single-platform push or save. */
export function withoutList({ list: _, ...image }: StoredImage): StoredImage {
  return image;
}

/** The digests of everything that belongs to the manifest list of an image. */
export function listContent({ list }: StoredImage): string[] {
  return list === undefined ? [] : [list.digest, ...list.manifests, ...list.blobs];
}
