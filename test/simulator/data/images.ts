import { hash } from "node:crypto";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { parseImageConfig } from "../../../src/image/parse-image-config.ts";
import { heldImage } from "../../../src/platform/images/worker/inventory.ts";
import type { Registry } from "../../support/data-scenarios/commands/driver.ts";
import { imageConfigs, movingTag } from "../../support/data-scenarios/commands/images.ts";
import { images } from "../../support/data-scenarios/project.ts";
import { aNode } from "../../support/fakes/builders.ts";
import { writeFiles } from "../../support/folders.ts";

const { config: emptyConfig } = parseImageConfig({ rootfs: { diff_ids: [] } });

const stored = [
  ...Object.entries(images).map(([name, volumes]) => ({ tag: `${name}:latest`, volumes })),
  ...imageConfigs,
].map(({ tag, ...config }) => ({
  id: hashOf(`the configuration of ${tag}`),
  tags: [tag],
  tagOrigins: { [tag]: { kind: "pulled", atMs: 0 } } as const,
  digests: [tag.replace(/:.*/, `@${hashOf(tag)}`)],
  layers: [],
  config: { ...emptyConfig, ...config },
}));

const held = stored.map((image) => heldImage(image, "", image.config));

/** Every node has all images. */
export const imageInventory = must(
  aNode({ description: { images: { images: held } } }).description?.images,
  "images",
);

/** The registry of one scenario. */
export class SimRegistry implements Registry {
  readonly #pushed = new Set<string>();

  digestOf(reference: string): string {
    const [name = "", tag = "latest"] = reference.split(":");
    const version = this.#pushed.has(name) ? 2 : 1;
    return hashOf(`${name}:${tag === movingTag ? version : tag}`);
  }

  push(name: string): void {
    this.#pushed.add(name);
  }
}

/** As much of a node's image store as the executor uses. */
export function imageParts(folder: string, registry: Registry): object {
  const layer = join(folder, "layer");
  writeFiles(layer, { "data/of-image": "given\n" });
  const find = (reference: string) =>
    storedImage(/sha256:.*/.exec(reference)?.[0] ?? registry.digestOf(reference));
  return {
    images: { find, hold() {}, lease: (use: () => unknown) => use(), layerPaths: () => [layer] },
    taskImages: { obtain: async (reference: string) => find(reference) },
  };
}

function storedImage(digest: string): object {
  const image = stored.find(({ id, digests }) => id === digest || digests[0]?.endsWith(digest));
  return must(image, `image ${digest}`);
}

function hashOf(text: string): string {
  return `sha256:${hash("sha256", text)}`;
}
