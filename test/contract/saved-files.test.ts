import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { archiveName, cipherOf, saltBytes } from "../../src/api/syntax/project-files/cipher.ts";
import {
  packImage,
  unpackImage,
} from "../../src/platform/backups/daemon/saved-images/image-archive.ts";
import { packTar } from "../support/images/test-image.ts";

const digestOf = (bytes: Buffer) => `sha256:${createHash("sha256").update(bytes).digest("hex")}`;

async function* inPieces(bytes: Buffer): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += 500) yield bytes.subarray(at, at + 500);
}

describe("the saved image of a mounted folder", () => {
  const files = randomBytes(70_001);
  let folder: string;
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), "skep-saved-files-"));
  });
  after(() => rm(folder, { recursive: true }));

  /** Saves the files under a new key, and checks that the layer comes back. */
  async function saved(labelledKey?: Buffer): Promise<Buffer> {
    const [key, salt, config] = [randomBytes(32), randomBytes(saltBytes), randomBytes(99)];
    const layer = await packTar([
      { name: archiveName, content: Buffer.concat([salt, cipherOf(key, salt).update(files)]) },
    ]);
    const [id, blob] = [digestOf(config), digestOf(layer)];
    const offer = {
      documents: [config],
      layers: [{ blob, diffId: blob, size: layer.length, mediaType: "" }],
    };
    const archive = await buffer(
      packImage(id, { offer, read: () => inPieces(layer) }, labelledKey ?? key),
    );
    assert.deepEqual(await unpackImage(id, Readable.from(inPieces(archive)), folder), offer);
    assert.ok(layer.equals(await readFile(join(folder, blob))));
    return archive;
  }

  it("has the same bytes for the same files, but for its head, so that restic stores them once", async () => {
    const [first, second] = [await saved(), await saved()];
    assert.ok(first.subarray(8192).equals(second.subarray(8192)));
  });

  it("comes back also if a wrong secret names it", async () => {
    assert.equal((await saved(Buffer.from("other"))).includes(files), false);
  });
});
