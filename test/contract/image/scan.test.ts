import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { systemClock } from "../../../src/base/clock.ts";
import { runCommand } from "../../../src/base/command.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import { tempFolder } from "../../support/folders.ts";

describe("the layer of a build step", () => {
  let root: string;
  let store: ImageStore;
  const open = () =>
    ImageStore.open({ root: join(root, "s"), log: silentLogger, clock: systemClock });
  beforeEach(async () => {
    root = tempFolder("scan");
    store = await open();
  });

  /** Adds the files that a script makes as a layer, which nothing names yet. */
  async function layerOf(script: string) {
    const files = join(await store.layers.draftFolder(), "upper");
    mkdirSync(files);
    await runCommand("sh", ["-ec", script], { cwd: files });
    const outline = store.content.temporaryPath();
    const { signal } = new AbortController();
    const scanned = await store.content.thread.scan({ root: files, outline }, signal);
    return await store.layers.adopt(files, outline, scanned);
  }

  async function cache(key: string, script: string) {
    const layer = await layerOf(script);
    const build = new AbortController();
    const result = store.steps.add([key], { layer, diskBytes: 0 }, build.signal);
    build.abort();
    await store.steps.save();
    return { layer, result };
  }

  it("is an archive in which GNU tar finds the same files", async () => {
    const long = `${"d".repeat(90)}/${"f".repeat(200)}`;
    const { diffId, size } = await layerOf(`
      mkdir ${"d".repeat(90)} empty; head -c 3000001 /dev/urandom > ${long}; ln ${long} hard; ln -s ${long} soft
      echo a > größe; echo b > "$(printf 'not\\377utf8')"; : > zero; mkfifo pipe; chmod 4711 größe
      touch -d 1960-01-01 zero; find . ! -name zero -exec touch -h -d 2020-01-01 {} +`);
    const archive = await buffer(store.content.stream(diffId));
    const digest = createHash("sha256").update(archive).digest("hex");
    assert.deepEqual([`sha256:${digest}`, archive.length], [diffId, size]);
    const cwd = store.layers.path(diffId);
    await runCommand("tar", ["--compare"], { cwd, input: archive });
    const { stdout } = await runCommand("tar", ["--list"], { input: archive });
    assert.equal(stdout.trim().split("\n").length, 9);
  });

  it("stays after a restart only if the cache names it", async () => {
    const { layer, result } = await cache("key", "echo a > a");
    await layerOf("echo b > b");
    store = await open();
    assert.equal(readdirSync(join(root, "s/l")).length, 1);
    assert.equal(readFileSync(join(store.layers.path(layer.diffId), "a"), "utf8"), "a\n");
    assert.equal(store.steps.use("key", new AbortController().signal)?.id, result.id);
  });

  it("stays while a build uses it, even if its result is replaced", async () => {
    const { layer } = await cache("key", "echo old > a");
    const build = new AbortController();
    store.steps.use("key", build.signal);
    await cache("key", "echo new > a");
    await store.collectGarbage();
    assert.equal(await store.layers.has(layer.diffId), true);
    build.abort();
    await store.collectGarbage();
    assert.equal(await store.layers.has(layer.diffId), false);
  });

  for (const [fault, damage] of Object.entries({
    "its layer is gone": (path: string) => rmSync(path, { recursive: true }),
    "the cache's file is damaged": () => writeFileSync(join(root, "s/steps.json"), '{"version":1'),
  })) {
    it(`is not taken from the cache when ${fault}`, async () => {
      damage(store.layers.path((await cache("key", "echo a > a")).layer.diffId));
      assert.deepEqual((await open()).steps.list(), []);
    });
  }
});
