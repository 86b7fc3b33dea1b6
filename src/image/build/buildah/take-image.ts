import { createReadStream } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { assert, must } from "../../../base/assert.ts";
import { forEachLimited, throwCombined } from "../../../base/async/for-each-limited.ts";
import type { Image } from "../../image.ts";
import { type Descriptor, parseManifest } from "../../manifest.ts";
import { withLastSettings } from "../dockerfile/last-settings.ts";
import type { Exchange, GivenImage } from "./give-image.ts";
import { type ResultSettings, resultConfig, withSettings } from "./image-configs.ts";

/** Adds an image of buildah to the store, with these settings. Only layers that the store lacks are copied. */
export async function takeImage(
  id: string,
  bases: readonly GivenImage[],
  result: ResultSettings,
  exchange: Exchange,
): Promise<Image> {
  const { images, cwd, signal } = exchange;
  images.content.thread.prepare();
  return await images.withContent(async ({ content, layers }) => {
    const stored = images.storedImages().flatMap((image) => image.layers);
    const known = new Map([
      ...stored.map((layer) => [layer.diffId, layer] as const),
      ...bases.flatMap((base) => [...base.layers]),
    ]);
    // These run side by side to save a tenth of a second. Both must have ended before the caller removes their folder.
    const runs = [configOf(id, exchange), exportLayers(id, [...known.keys()], exchange)] as const;
    await Promise.allSettled(runs);
    const [built, exported] = await Promise.all(runs);
    // Buildah leaves out the list if it is empty.
    const diffIds =
      (JSON.parse(built) as { rootfs?: { diff_ids?: string[] } }).rootfs?.diff_ids ?? [];
    for (const [index, diffId] of diffIds.entries()) {
      if (known.has(diffId)) continue;
      const { digest, size, mediaType } = must(exported[index], "an exported layer");
      const chunks = chunksOf(exportedPath(cwd, digest), signal);
      await (digest === diffId
        ? layers.add(chunks, diffId)
        : content.write(chunks, { digest, size }));
      await rm(exportedPath(cwd, digest));
      await layers.ensure(diffId, digest);
      known.set(diffId, { diffId, blob: digest, size, mediaType });
    }
    const own = diffIds.map((diffId) => must(known.get(diffId), "a layer of the built image"));
    const unchanged = bases.find((base) => base.id === id)?.original;
    const configText =
      unchanged === undefined
        ? resultConfig(
            built,
            own.map(({ diffId }) => diffId),
          )
        : String(await content.readBytes(unchanged.id));
    const complete = withSettings(withLastSettings(configText, result.last), result);
    const config = await content.writeBytes(Buffer.from(complete));
    signal.throwIfAborted();
    return await images.add({ id: config, layers: own, tags: result.tags, digests: [] });
  });
}

// The configuration in an OCI layout lacks Docker's own fields, such as the health check.
async function configOf(id: string, exchange: Exchange): Promise<string> {
  const inspected = await exchange.buildah.run(["inspect", "--type=image", id], exchange);
  return (JSON.parse(inspected) as { Config: string }).Config;
}

/** Writes an image to an OCI layout, without the content of the `present` layers, and lists all its layers. */
async function exportLayers(
  id: string,
  present: readonly string[],
  exchange: Exchange,
): Promise<readonly Descriptor[]> {
  const { buildah, cwd } = exchange;
  await mkdir(exportedPath(cwd, ""), { recursive: true });
  // Buildah skips a layer when the layout has a file with its name.
  const mark = (diffId: string) => writeFile(exportedPath(cwd, diffId), "");
  throwCombined(await forEachLimited(present, 16, mark));
  await buildah.run(["push", "--quiet", "--digestfile=digest", id, "oci:result"], exchange);
  const digest = await readFile(join(cwd, "digest"), "utf8");
  const manifest = parseManifest(await readFile(exportedPath(cwd, digest)));
  assert(manifest.kind === "image", "buildah exports a single image");
  return manifest.layers;
}

function exportedPath(cwd: string, digest: string): string {
  return join(cwd, "result/blobs/sha256", digest.replace("sha256:", ""));
}

// Opens the file at the first read, so that an error of the stream always has a listener.
async function* chunksOf(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path, { highWaterMark: 1024 * 1024, signal });
}
