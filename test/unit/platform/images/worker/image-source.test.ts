import assert from "node:assert/strict";
import { ClusterError } from "../../../../../src/base/errors.ts";
import { ContentStore } from "../../../../../src/image/content-store.ts";
import {
  type ImageSourceDeps,
  sourceHandlers,
} from "../../../../../src/platform/images/worker/image-source.ts";
import { tempFolder } from "../../../../support/folders.ts";
import { sha256 } from "../../../../support/images/test-image.ts";

describe("a node that serves images", () => {
  const digestOf = (text: string): string => sha256(Buffer.from(text));
  const names = ["app", "private"];
  const root = tempFolder("source");
  let deps: ImageSourceDeps;

  before(async () => {
    const content = new ContentStore(root);
    await content.open();
    for (const text of names.flatMap((name) => [name, `${name} layer`]))
      await content.writeBytes(Buffer.from(text));
    const stored = names.map((name) => ({
      id: digestOf(name),
      tags: [`${name}:1`],
      digests: [],
      layers: [{ blob: digestOf(`${name} layer`), diffId: "", size: 0, mediaType: "" }],
    }));
    deps = {
      images: { content, storedImages: () => stored },
      incoming: () => undefined,
      catalog: {
        async checkReader({ nodeId, reference }) {
          if (nodeId === "reader" && reference?.startsWith("app:1")) return {};
          throw new ClusterError("PERMISSION_DENIED", "no such task");
        },
      },
    };
  });

  async function read(reference: string, image: string, layerOf: string): Promise<string> {
    const chunks: unknown[] = [];
    await sourceHandlers(() => deps).readLayer(
      { reference, digest: digestOf(image), blob: digestOf(`${layerOf} layer`), offset: 4 },
      {
        peer: { nodeId: "reader", role: "worker" },
        signal: new AbortController().signal,
        remoteAddress: "",
      },
      { write: async ({ data }) => void chunks.push(data) },
    );
    return chunks.join("");
  }

  it("sends a layer of a task's image from an offset", async () => {
    assert.equal(await read("app:1", "app", "app"), "layer");
  });

  for (const [name, reference, image, code] of [
    ["an image without a task", "private:1", "private", "PERMISSION_DENIED"],
    ["another image than the task's tag names", "app:1", "private", "NOT_FOUND"],
    [
      "another image than the task is pinned to",
      `app:1@${digestOf("app")}`,
      "private",
      "NOT_FOUND",
    ],
    ["a layer of another image", "app:1", "app", "NOT_FOUND"],
  ] as const) {
    it(`refuses ${name}`, () => assert.rejects(read(reference, image, "private"), { code }));
  }
});
