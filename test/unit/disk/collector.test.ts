import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { must } from "../../../src/base/assert.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { markReleaseTags } from "../../../src/builder/deploys/deploy-builds.ts";
import { collectorOptions } from "../../../src/daemon/config/collector-options.ts";
import { Collector } from "../../../src/disk/collector.ts";
import { isDiskLow } from "../../../src/disk/free-space-thresholds.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import { isSpare } from "../../../src/image/spare-images.ts";
import type { ImageSharing } from "../../../src/platform/images/worker/image-sharing.ts";
import { heldImage } from "../../../src/platform/images/worker/inventory.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";
import { testImageConfig } from "../../support/images/test-image.ts";

const hourMs = 3_600_000;

describe("the collector", () => {
  let root = "";
  let clock: FakeClock;
  let images: ImageStore;
  const names = new Map<string, string>();
  const fresh = () => ({
    /** The disk is low while it has more images. */
    imagesMax: Infinity,
    isFull: false,
    hasLeader: true,
    /** The removal of the old build cache takes until then. */
    cachePruned: Promise.resolve(),
    needed: [] as string[],
    unusedTags: [] as string[],
    containers: [] as { id: string; image: string; imageId: string; isTask: boolean }[],
    cache: { bytes: 0, createdMs: 0, lastUsedMs: 0, isInUse: false },
  });
  let node = fresh();

  const open = () => ImageStore.open({ root, log: silentLogger, clock });
  beforeEach(async () => {
    root = tempFolder("collector");
    clock = new FakeClock();
    images = await open();
    node = fresh();
  });
  afterEach(() => images.collectGarbage());

  const kinds = {
    made: [{}, {}],
    pulled: [{ digests: [`app@sha256:${"d".repeat(64)}`] }, {}],
    "pulled for a task": [{ digests: [`app@sha256:${"d".repeat(64)}`] }, { isForTask: true }],
    copied: [{}, { isForTask: true, origin: { kind: "copied", atMs: 1 } }],
  } as const;

  /** Adds an image without layers. The same name gives the same image. */
  async function add(name: string, kind: keyof typeof kinds, ...tags: string[]): Promise<string> {
    const [fields, options] = kinds[kind];
    return await images.withContent(async ({ content }) => {
      const config = JSON.stringify(testImageConfig({ user: name }, []));
      const id = await content.writeBytes(Buffer.from(config));
      names.set(id, name);
      return (await images.add({ id, layers: [], tags, digests: [], ...fields }, options)).id;
    });
  }

  const stored = () =>
    images
      .storedImages()
      .map(({ id }) => names.get(id))
      .sort();

  function collector(age = "72h", minFree = ""): Collector {
    const sharing = {
      heldImages: () => images.storedImages().map((image) => heldImage(image, "")),
      catalog: {
        findNeededImages: async () => ({ ids: node.needed, unusedTags: node.unusedTags }),
      },
    } as unknown as ImageSharing;
    const freeBlocks = () => (node.isFull ? 5 : images.list().length > node.imagesMax ? 15 : 50);
    return new Collector(collectorOptions(age, minFree), {
      images,
      builder: {
        cacheUsage: async () => node.cache,
        async prune(filter = {}) {
          await node.cachePruned;
          const { bytes, lastUsedMs } = node.cache;
          if (lastUsedMs > (filter.beforeMs ?? Infinity)) return 0;
          node.cache.bytes = 0;
          return bytes;
        },
      },
      containers: async () => node.containers,
      layersOf: () => [],
      endedTasks: { discardFiles: async () => 0 },
      isMember: () => true,
      sharing: () => (node.hasLeader ? sharing : undefined),
      readDisk: async () => ({ bsize: 1e6, blocks: 100, bavail: freeBlocks(), files: 0, ffree: 0 }),
      events: { emit() {} },
      clock,
      log: silentLogger,
    });
  }

  async function leftAfter(hours: number, working: Collector) {
    clock.advance(hours * hourMs);
    await working.settleFreshBuilds();
    await working.check();
    return stored();
  }

  async function deploy(stack: string, name: string, ...tags: string[]): Promise<string> {
    const id = await add(name, "made", ...tags);
    await markReleaseTags(
      { id, tags },
      { stack, known: [], isDryRun: false, onResult() {} },
      images,
    );
    return id;
  }

  it("keeps a deploy's image on a full disk until its release is made, and lets it go with the stack", async () => {
    const working = collector();
    node.isFull = true;
    const id = await deploy("shop", "a", "shop-web:latest");
    await deploy("blog", "never released", "blog-web:latest");
    assert.deepEqual(await leftAfter(0.1, working), ["a", "never released"]);
    node.needed = [id];
    await leftAfter(0.1, working);
    node.needed = [];
    assert.deepEqual(await leftAfter(0.1, working), ["never released"]);
    assert.deepEqual(await leftAfter(2, working), []);
  });

  it("lets the image of a stack go that came and went during a slow removal", async () => {
    const working = collector("1s");
    const pruned = Promise.withResolvers<void>();
    node.cachePruned = pruned.promise;
    const pass = async (seconds: number) => {
      for (let at = 0; at < seconds; at += 1) {
        clock.advance(1_000);
        await setImmediate();
      }
    };
    working.start();
    await pass(4);
    node.needed = [await deploy("pr", "a", "pr-web:latest")];
    await pass(4);
    node.needed = [];
    pruned.resolve();
    await leftAfter(0.1, working);
    assert.deepEqual(await leftAfter(0.1, working), []);
    working.stop();
  });

  it("takes only a removed stack's tags off an image that another has too", async () => {
    const working = collector();
    await add("a", "made", "mine:1");
    await deploy("shop", "a", "shop-db:latest", "shop-db:extra");
    node.needed = [await deploy("pr", "a", "pr-db:latest")];
    node.unusedTags = ["mine:1", "shop-db:extra", "pr-db:latest"];
    await leftAfter(73, working);
    assert.deepEqual(
      new Set(images.storedImages()[0]?.tags),
      new Set(["mine:1", "shop-db:latest", "shop-db:extra"]),
    );
  });

  type Step = [name: string, kind: keyof typeof kinds, ...tags: string[]];
  const histories: { name: string; steps: Step[]; want: boolean }[] = [
    { name: "was built under a tag", steps: [["a", "made", "app:1"]], want: false },
    { name: "was built without a tag", steps: [["a", "made"]], want: false },
    { name: "a person pulled", steps: [["a", "pulled", "app:1"]], want: false },
    { name: "a person pulled by digest", steps: [["a", "pulled"]], want: false },
    { name: "a task pulled", steps: [["a", "pulled for a task", "app:1"]], want: true },
    { name: "a task pulled by digest", steps: [["a", "pulled for a task"]], want: true },
    { name: "a task copied", steps: [["a", "copied", "app:1"]], want: true },
    {
      name: "a person pulled after a task",
      steps: [
        ["a", "pulled for a task", "app:1"],
        ["a", "pulled", "app:1"],
      ],
      want: false,
    },
    {
      name: "a task copied after a person made it",
      steps: [
        ["a", "made"],
        ["a", "copied", "app:1"],
      ],
      want: false,
    },
    {
      name: "lost its tag",
      steps: [
        ["a", "made", "app:1"],
        ["b", "made", "app:1"],
      ],
      want: true,
    },
    {
      name: "lost one of two tags",
      steps: [
        ["a", "made", "app:1", "app:2"],
        ["b", "made", "app:1"],
      ],
      want: false,
    },
  ];
  for (const { name, steps, want } of histories) {
    it(`${want ? "takes" : "leaves"} an image that ${name}`, async () => {
      for (const step of steps) await add(...step);
      node.isFull = true;
      assert.equal((await leftAfter(0, collector())).includes("a"), !want);
    });
  }

  it("leaves an image of a task that a person has tagged", async () => {
    await images.tag(await add("a", "copied", "app:1"), "mine:1");
    node.isFull = true;
    assert.deepEqual(await leftAfter(0, collector()), ["a"]);
  });

  it("takes of an earlier version's images only the copies", async () => {
    await add("pulled", "pulled for a task", "app:1");
    await add("untagged", "pulled for a task");
    await add("copied", "copied", "other:1");
    const path = join(root, "index.json");
    const withoutMarks = (key: string, value: unknown) =>
      ["isSpare", "isForTask"].includes(key) ? undefined : value;
    await writeFile(path, JSON.stringify(JSON.parse(await readFile(path, "utf8")), withoutMarks));
    const spare = (await open()).storedImages().filter(isSpare);
    assert.deepEqual(
      spare.map(({ id }) => names.get(id)),
      ["copied"],
    );
  });

  it("counts the age from the last need, also across a restart", async () => {
    await add("old", "copied");
    const used = await add("used", "copied");
    node.needed = [await add("service", "copied")];
    node.cache = { ...node.cache, bytes: 1, lastUsedMs: clock.now() };
    let working = collector();
    await leftAfter(1, working);
    images.layerPaths(must(images.find(used), "an image"));
    await leftAfter(40, working);
    assert.equal(node.cache.bytes, 1);
    node.needed = [];
    images = await open();
    working = collector();
    assert.deepEqual(await leftAfter(33, working), ["service", "used"]);
    assert.equal(node.cache.bytes, 0);
    assert.deepEqual(await leftAfter(40, working), []);
  });

  it("frees a filling disk from the oldest image on, and the cache last", async () => {
    const working = collector();
    node.cache = { ...node.cache, bytes: 1, lastUsedMs: clock.now() };
    for (const name of ["c", "b", "a"]) {
      await add(name, "copied");
      await leftAfter(1, working);
    }
    node.imagesMax = 1;
    assert.deepEqual([await leftAfter(0, working), node.cache.bytes], [["a"], 1]);
    images.maintenance.noteFullDisk();
    assert.deepEqual([await leftAfter(0, working), node.cache.bytes], [[], 0]);
  });

  it("leaves on a full disk what a service, a container or a build needs, and all without a leader", async () => {
    const build = new AbortController();
    node.needed = [await add("service", "copied")];
    node.containers = [
      { id: "c", image: "", imageId: await add("container", "copied"), isTask: false },
    ];
    images.hold(await add("build", "copied"), build.signal);
    await add("none", "copied");
    Object.assign(node, { isFull: true, hasLeader: false });
    const working = collector();
    assert.equal((await leftAfter(100, working)).length, 4);
    node.hasLeader = true;
    assert.deepEqual(await leftAfter(1, working), ["build", "container", "service"]);
  });

  it("leaves the image of a task's container whose tag has moved", async () => {
    await add("old", "made", "app:1");
    node.containers = [
      { id: "c", image: "app:1", imageId: await add("new", "made", "app:1"), isTask: true },
    ];
    node.isFull = true;
    assert.deepEqual(await leftAfter(0, collector()), ["new", "old"]);
  });

  it("removes nothing when it is turned off", async () => {
    await add("a", "copied");
    node.isFull = true;
    images.maintenance.noteFullDisk();
    const working = collector("0", "0");
    await leftAfter(1, working);
    assert.deepEqual(await leftAfter(1000, working), ["a"]);
  });
});

describe("the marks of the collector", () => {
  const rows = [
    { minFree: "", gigabytes: [2, 0.41], want: false },
    { minFree: "", gigabytes: [2, 0.39], want: true },
    { minFree: "", gigabytes: [1000, 11], want: false },
    { minFree: "5%", gigabytes: [1000, 49], want: true },
    { minFree: "1GB", gigabytes: [1000, 2], want: false },
    { minFree: "", gigabytes: [2, 1], ffree: 99, want: true },
    { minFree: "0", gigabytes: [2, 0], ffree: 0, want: false },
  ];
  for (const { minFree, gigabytes, ffree = 500, want } of rows) {
    it(`are ${want ? "" : "not "}reached by "${minFree}" with ${gigabytes[1]} of ${gigabytes[0]} GB and ${ffree} inodes`, () => {
      const [blocks = 0, bavail = 0] = gigabytes;
      assert.equal(
        isDiskLow(
          { bsize: 1e9, blocks, bavail, files: 1000, ffree },
          collectorOptions("0", minFree),
        ),
        want,
      );
    });
  }

  it("refuses wrong values", () => {
    for (const age of ["3x", "-1h", ""]) assert.throws(() => collectorOptions(age, ""), /--gc-age/);
    for (const free of ["100%", "-1", "much"])
      assert.throws(() => collectorOptions("0", free), /--gc-min-free/);
  });
});
