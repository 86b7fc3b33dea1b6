import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { ContentStore } from "../../../src/image/content-store.ts";
import { ActiveDownloads } from "../../../src/image/downloads/active-downloads.ts";
import type { FetchStores } from "../../../src/image/downloads/layer-fetch.ts";
import { LayerStore } from "../../../src/image/layer-store.ts";
import { type VerifiedOffer, verifyOffer } from "../../../src/image/peers/image-offer.ts";
import { IncomingImage, type ReadBlob } from "../../../src/image/peers/incoming-image.ts";
import { heldImage, limitInventory } from "../../../src/platform/images/worker/inventory.ts";
import { tempFolder } from "../../support/folders.ts";
import { packTar, sha256, testImageConfig } from "../../support/images/test-image.ts";

const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
const descriptor = (bytes: Buffer) => ({ digest: sha256(bytes), size: bytes.length });
const layerOf = (bytes: Buffer) => ({ blob: sha256(bytes), size: bytes.length, mediaType: "" });

describe("verifyOffer", () => {
  const platform = { os: "linux", architecture: "amd64" };
  const bytes = Buffer.from("layer");
  const layer = layerOf(bytes);
  const config = json(testImageConfig(platform, [layer.blob]));
  const other = json(testImageConfig({ ...platform, user: "other" }, [layer.blob]));
  const manifest = json({ config: descriptor(config), layers: [descriptor(bytes)] });
  const index = json({ manifests: [{ ...descriptor(manifest), platform }] });
  const offer = { documents: [index, manifest, config], layers: [layer] };

  it("follows an index to the configuration", () => {
    const image = verifyOffer(offer, sha256(index), platform);
    assert.deepEqual([image.id, image.manifest], [sha256(config), sha256(manifest)]);
  });

  const rows = [
    { name: "another image", given: { documents: [other] } },
    { name: "another configuration", given: { documents: [index, manifest, other] } },
    { name: "an index as the configuration", given: { documents: [index], layers: [] } },
    { name: "an additional layer", given: { layers: [layer, layer] } },
    { name: "a path as a digest", given: { layers: [{ ...layer, blob: "../x" }] } },
    { name: "a layer of 1 TiB", given: { layers: [{ ...layer, size: 2 ** 40 }] } },
  ];
  for (const { name, given } of rows) {
    it(`refuses ${name}`, () => {
      assert.throws(() => verifyOffer({ ...offer, ...given }, sha256(index), platform), {
        code: "DATA_LOSS",
      });
    });
  }
});

describe("IncomingImage", () => {
  const { signal } = new AbortController();
  let root = "";
  let tar: Buffer;
  let offer: VerifiedOffer;
  let layers: LayerStore;
  let incoming: IncomingImage;
  let offsets: number[];
  let stores: FetchStores;

  const sending = (bytes: Buffer, end?: number): ReadBlob =>
    async function* (_blob, offset) {
      offsets.push(offset);
      yield bytes.subarray(offset, end);
      if (end !== undefined) throw new Error("the source died");
    };

  beforeEach(async () => {
    root = tempFolder("peers");
    const content = new ContentStore(root);
    layers = new LayerStore(root, content);
    await Promise.all([content.open(), layers.open()]);
    stores = { content, layers, downloads: new ActiveDownloads(content) };
    incoming = new IncomingImage(stores);
    tar = await packTar([{ name: "file", content: "text" }]);
    offer = { id: "", documents: [], layers: [{ ...layerOf(tar), diffId: sha256(tar) }] };
    offsets = [];
  });
  afterEach(() => incoming.close());

  const together = [
    { name: "transfers a layer once that two images need at once", end: undefined, want: [0] },
    { name: "continues a common layer where the other image has failed", end: 700, want: [0, 700] },
  ];
  for (const { name, end, want } of together) {
    it(name, async () => {
      const other = new IncomingImage(stores);
      const first = other.receive(offer, [sending(tar, end)], []).catch(() => {});
      const second = incoming.receive(offer, [sending(tar)], []);
      await first;
      await other.close();
      await second;
      assert.deepEqual(offsets, want);
      assert.deepEqual(await buffer(stores.content.stream(sha256(tar))), tar);
    });
  }

  it("continues a layer from the next source, and passes it on meanwhile", async () => {
    await assert.rejects(incoming.receive(offer, [sending(tar, 700)], []), /died/);
    const reader = incoming.read(sha256(tar), 0, signal);
    assert.deepEqual((await reader.next()).value, tar.subarray(0, 700));
    const rest = buffer(reader);
    await incoming.receive(offer, [sending(tar)], []);
    assert.deepEqual(offsets, [0, 700]);
    assert.deepEqual(await rest, tar.subarray(700));
    assert.equal(await readFile(join(layers.path(sha256(tar)), "file"), "utf8"), "text");
  });

  it("begins again after wrong or too many bytes, and leaves nothing behind", async () => {
    for (const wrong of [Buffer.alloc(tar.length), Buffer.concat([tar, tar])]) {
      await assert.rejects(incoming.receive(offer, [sending(wrong)], []), /arrived damaged/);
    }
    await assert.rejects(incoming.receive(offer, [sending(tar, 700)], []), /died/);
    const refused = assert.rejects(incoming.read(sha256(tar), 700, signal).next(), /gave up/);
    await incoming.close();
    await refused;
    assert.deepEqual(offsets, [0, 0, 0]);
    assert.deepEqual((await readdir(root, { recursive: true })).sort(), [
      "blobs",
      "l",
      "outlines",
      "tmp",
    ]);
  });

  it("refuses an intact blob that holds another layer", async () => {
    const other = await packTar([{ name: "file", content: "other" }]);
    const wrong = { ...offer, layers: [{ ...layerOf(other), diffId: sha256(tar) }] };
    await assert.rejects(incoming.receive(wrong, [sending(other)], []), { code: "DATA_LOSS" });
  });

  it("does not fetch a layer that the node has in another compression", async () => {
    const known = [{ ...layerOf(Buffer.from("compressed")), diffId: sha256(tar) }];
    assert.deepEqual((await incoming.receive(offer, [sending(tar)], known)).layers, known);
    assert.deepEqual(offsets, []);
  });
});

describe("the inventory of a node", () => {
  const image = { id: "i", layers: [], tags: ["app:1", "mine:1"], digests: ["app@sha256:d"] };

  it("keeps the newest images within 128 KiB", () => {
    const all = Array.from({ length: 2000 }, (_, id) => heldImage({ ...image, id: `${id}` }, ""));
    const kept = limitInventory(all);
    assert.equal(kept[0]?.id, "1999");
    assert.ok(kept.map((one) => JSON.stringify(one)).join("").length <= 128 * 1024);
  });
});
