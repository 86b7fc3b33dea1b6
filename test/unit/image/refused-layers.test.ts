import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { Readable } from "node:stream";
import { silentLogger } from "../../../src/base/log.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";
import { packTar, sha256, testImageConfig } from "../../support/images/test-image.ts";

const oci = "application/vnd.oci.image";
const json = (value: unknown) => Buffer.from(JSON.stringify(value));
const pathOf = (blob: Buffer) => `blobs/${sha256(blob).replace(":", "/")}`;
const descriptor = (kind: string, blob: Buffer) => ({
  mediaType: `${oci}.${kind}`,
  digest: sha256(blob),
  size: blob.length,
});

/** An archive with all these tar files, of which its image has only `layer`. */
function archiveOf(list: string, tars: readonly Buffer[], layer: Buffer): Promise<Buffer> {
  const config = json(testImageConfig({}, [sha256(layer)]));
  const manifest = json({
    schemaVersion: 2,
    mediaType: `${oci}.manifest.v1+json`,
    config: descriptor("config.v1+json", config),
    layers: [descriptor("layer.v1.tar", layer)],
  });
  const content =
    list === "index.json"
      ? json({ schemaVersion: 2, manifests: [descriptor("manifest.v1+json", manifest)] })
      : json([{ Config: pathOf(config), Layers: [pathOf(layer)] }]);
  const blobs = [...tars, config, manifest].map((blob) => ({ name: pathOf(blob), content: blob }));
  return packTar([...blobs, { name: list, content }]);
}

describe("an archive with a tar file that is no valid layer", () => {
  const root = tempFolder("refused");
  let store: ImageStore;
  let bad: Buffer;
  let good: Buffer;
  before(async () => {
    store = await ImageStore.open({ root, log: silentLogger, clock: new FakeClock() });
    // It is refused before all of it has been read.
    const rest = { name: "rest", content: randomBytes(3_000_000) };
    bad = await packTar([{ name: "link", type: "link", linkname: "absent" }, rest]);
    good = await packTar([{ name: "file", content: "text" }]);
  });
  after(() => store.collectGarbage());

  for (const list of ["manifest.json", "index.json"]) {
    it(`loads if no image of its ${list} needs the file`, async () => {
      const [image] = await store.load(Readable.from([await archiveOf(list, [bad, good], good)]));
      assert.deepEqual(image?.layers, [sha256(good)]);
    });

    it(`is refused with the reason if an image of its ${list} does`, async () => {
      const archive = await archiveOf(list, [bad, good], bad);
      await assert.rejects(store.load(Readable.from([archive])), /hard link to "absent"/);
    });
  }

  it("fails with the error of its source if that breaks off in the file", async () => {
    const archive = await archiveOf("manifest.json", [bad, good], good);
    async function* broken() {
      yield archive.subarray(0, 10_000);
      throw Object.assign(new Error("the client has gone"), { syscall: "read" });
    }
    await assert.rejects(store.load(Readable.from(broken())), /the client has gone/);
  });
});
