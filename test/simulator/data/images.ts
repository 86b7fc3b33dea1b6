import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { images } from "../../support/data-scenarios/project.ts";
import { aNode } from "../../support/fakes/builders.ts";
import { writeFiles } from "../../support/folders.ts";

const held = Object.entries(images).map(([name, volumes], at) => ({
  id: `sha256:${String(at).repeat(64)}`,
  tags: [{ name: `${name}:latest` }],
  volumes: [...volumes],
}));

/** Every node has all images. */
export const imageInventory = must(
  aNode({ description: { images: { images: held } } }).description?.images,
  "images",
);

/** As much of a node's image store as the executor uses. */
export function imageParts(folder: string): object {
  const layer = join(folder, "layer");
  writeFiles(layer, { "data/of-image": "given\n" });
  const find = (reference: string) => {
    const { id, volumes } = must(
      held.find(
        ({ id, tags }) =>
          reference === id || tags[0]?.name.split(":")[0] === reference.split(":")[0],
      ),
      "an image",
    );
    const lists = { env: [], entrypoint: [], cmd: [], exposedPorts: [], labels: {} };
    return { id, config: { volumes, user: "", workingDir: "", stopSignal: "", ...lists } };
  };
  return {
    images: { find, hold() {}, lease: (use: () => unknown) => use(), layerPaths: () => [layer] },
    taskImages: { obtain: async (reference: string) => find(reference) },
  };
}
