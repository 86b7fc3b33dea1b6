import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { goArchitecture } from "../../../src/base/architectures.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { DamageMarks } from "../../../src/image/damage-marks.ts";
import { PartialBlob } from "../../../src/image/downloads/partial-blob.ts";
import { readIndex, writeIndex } from "../../../src/image/image-index.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import {
  TaskImages,
  type TaskImagesDeps,
} from "../../../src/platform/images/worker/task-images.ts";
import { durableChanges } from "../../support/disks/durable-changes.ts";
import { readFiles, writeFiles } from "../../support/folders.ts";
import { partOf } from "../../support/tables.ts";

const diffId = digestOf("layer");
const config = JSON.stringify({
  architecture: goArchitecture(process.arch),
  os: "linux",
  rootfs: { diff_ids: [diffId] },
});
const layer = { diffId, blob: diffId, size: 5, mediaType: "" };
const outline = "\0\0\0\0\0\0outline";

durableChanges("the image store", {
  "keeps a blob on a new node": {
    change: async (root) => (await open(root)).content.writeBytes(Buffer.from("blob")),
    read: (root) => Object.values(readFiles(join(root, "image/blobs"))),
    states: [[], ["blob"]],
  },
  "keeps a download": {
    given: open,
    async change(root) {
      const blob = new PartialBlob(digestOf("blob"), (await open(root)).content);
      await blob
        .complete(4, Readable.from(Buffer.from("blob")))
        .then(() => blob.store())
        .finally(() => blob.close());
    },
    read: (root) => Object.values(readFiles(join(root, "image/blobs"))),
    states: [[], ["blob"]],
  },
  "keeps an unpacked layer and its outline": {
    given: open,
    change: async (root) => (await open(root)).layers.add(Readable.from(Buffer.from("layer"))),
    read: (root) => [readLayer(root), Object.values(readFiles(join(root, "image/outlines")))],
    states: [
      [undefined, []],
      ["layer", [outline]],
    ],
    // An outline without its layer is deleted at the next start, and a missing one is written again.
    between: [
      ["layer", []],
      [undefined, [outline]],
    ],
  },
  "lists a built image only with its content, until it is removed": {
    given: open,
    async change(root, acknowledge, unobserved) {
      const store = await unobserved(() => open(root));
      const id = await store.content.writeBytes(Buffer.from(config));
      await store.add({ id, layers: [await build(store)], tags: ["a:1"], digests: [] });
      acknowledge();
      await store.update(id, (image) => ({ ...image, tags: ["a:2"] }));
      acknowledge();
      await store.remove("a:2");
    },
    read: readImages,
    states: [[], [["a:1", "layer"]], [["a:2", "layer"]], []],
  },
  "lists an image from another node only with its content, also after a retry": {
    given: open,
    async change(root, _, unobserved) {
      const store = await unobserved(() => open(root));
      await fetchFromPeer(store).catch(() => fetchFromPeer(store));
    },
    read: readImages,
    spares: /tmp|index|^fsync image$/,
    states: [[], [["a:1", "layer"]]],
  },
  "caches a build step only with its layer": {
    given: open,
    async change(root) {
      const store = await open(root);
      store.steps.add(["key"], { layer: await build(store), diskBytes: 5 }, AbortSignal.abort());
      await store.steps.save();
      // A failed write is only logged, and is repeated by the next one.
      await store.steps.save();
    },
    read: async (root) => (await open(root)).steps.list().map(() => readLayer(root)),
    states: [[], ["layer"]],
  },
  "writes its index into the reserve on a full disk": {
    given: (root) => writeIndex(join(root, "index"), [partOf({ id: "removed" })]),
    change: (root) => writeIndex(join(root, "index"), []),
    read: async (root) => (await readIndex(join(root, "index"))).length,
    errorCode: "ENOSPC",
    states: [1, 0],
  },
  "keeps a mark of damage": {
    change: (root) => new DamageMarks(root, "blob").add("a"),
    read: readFiles,
    spares: /./, // If the disk fails, the mark is kept in memory only.
    states: [{}, { "damaged-blob-a": "" }],
  },
  "trusts a damaged layer again only after its repair": {
    async given(root) {
      const store = await open(root);
      const id = await store.content.writeBytes(Buffer.from(config));
      await store.add({ id, layers: [await build(store)], tags: ["a:1"], digests: [] });
      writeFiles(store.layers.path(diffId), { file: "damaged" });
      await store.content.damaged.layers.add(diffId);
    },
    change: async (root) => build(await open(root)),
    read: async (root) => ((await open(root)).layers.isDamaged(layer) ? "marked" : readLayer(root)),
    states: ["marked", "layer"],
  },
});

function digestOf(content: string): string {
  return `sha256:${createHash("sha256").update(content).digest("hex")}`;
}

async function open(root: string): Promise<ImageStore> {
  const store = await ImageStore.open({ root: join(root, "image"), log, clock });
  // The real thread needs root, and the fake disk does not see its writes. Here an archive is the text of one file.
  store.content.thread.unpack = async (archive, folder, options) => {
    writeFiles(folder, { file: await text(archive) });
    if (options?.outline !== undefined) writeFileSync(options.outline, outline);
    return layer.size;
  };
  return store;
}

/** Adds a layer as a build step does, without a sync. */
async function build({ layers, content }: ImageStore) {
  const [files, outlineFile] = [join(await layers.draftFolder(), "files"), content.temporaryPath()];
  mkdirSync(files);
  writeFiles(files, { file: "layer" });
  writeFileSync(outlineFile, outline);
  return await layers.adopt(files, outlineFile, partOf({ digest: diffId, size: 5, fileBytes: 5 }));
}

function fetchFromPeer(images: ImageStore): Promise<unknown> {
  const sources = [{ nodeId: "node2", address: "node2" }];
  const located = { digest: digestOf(config), holders: ["node2"], sources, tag: null };
  async function* serverStream() {
    yield { data: Buffer.from("layer") };
  }
  const unary = async () => ({ documents: [Buffer.from(config)], layers: [layer] });
  const deps = partOf<TaskImagesDeps>({
    images,
    catalog: {
      locateImage: async () => partOf({ ...located, isClusterOnly: true }),
      abandonFetch: async () => ({}),
    },
    openPeers: () => ({ unary: unary as never, serverStream: serverStream as never, stop() {} }),
    onTransfers() {},
    clock,
    log,
  });
  return new TaskImages(deps).obtain("a:1", "", new AbortController().signal);
}

async function readImages(root: string) {
  return (await open(root)).list().map((one) => [...one.repoTags, readLayer(root)]);
}

function readLayer(root: string): string | undefined {
  return readFiles(join(root, "image/l", diffId.slice(7, 31)))["file"];
}
