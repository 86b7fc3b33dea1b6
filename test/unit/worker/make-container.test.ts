import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import { withLogDefaults } from "../../../src/model/containers/log-config.ts";
import type { ContainerSpec } from "../../../src/runtime/container-spec.ts";
import { emptyAssignmentSet } from "../../../src/worker/agent/assignment-set.ts";
import { StandaloneContainers } from "../../../src/worker/containers/standalone-containers.ts";
import { ContainerTasks } from "../../../src/worker/executor/container-task.ts";
import { aTask } from "../../support/fakes/builders.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { aConfig } from "../../support/fakes/standalone-fixtures.ts";
import { tempFolder } from "../../support/folders.ts";
import { buildSmallImage } from "../../support/images/test-image.ts";

describe("the creation of a container", () => {
  let folder = "";
  let images: ImageStore;
  /** The layers that the runtime lists as used. */
  let used: readonly string[];
  beforeEach(async () => {
    folder = tempFolder("making");
    used = [];
    images = await ImageStore.open({
      root: join(folder, "images"),
      log: silentLogger,
      clock: new FakeClock(),
      usedLayerPaths: () => used,
    });
    await images.load(Readable.from([await buildSmallImage("a:1")]));
  });
  afterEach(async () => {
    await images.collectGarbage();
  });

  /** The image goes while volumes are made ready. */
  const volumes = {
    prepare: async () => {
      await images.remove("a:1");
      return [];
    },
    release: async () => {},
    abandon: async () => {},
  };

  const make = async ({ layerPaths }: ContainerSpec): Promise<void> => {
    assert.deepEqual(layerPaths.map(existsSync), [true]);
    used = layerPaths;
  };

  async function checkLayers(): Promise<void> {
    await images.collectGarbage();
    assert.deepEqual(used.map(existsSync), [true]);
  }

  const tasksWith = (more: object): ContainerTasks =>
    new ContainerTasks({
      nodeId: "node1",
      describe: () => ({ hostname: "h", platform: null }),
      images,
      runtime: { find: () => undefined, create: make },
      taskImages: { obtain: async (name: string) => images.find(name) },
      networking: { attach: async () => "/ns", detach: async () => {} },
      storage: volumes,
      assignments: () => emptyAssignmentSet,
      onContainer: () => {},
      clock: new FakeClock(),
      log: silentLogger,
      ...more,
    } as never);

  it("keeps the image's layers for a task", async () => {
    const task = aTask({ spec: { container: { image: "a:1" } } });
    await tasksWith({}).prepare(task, new AbortController().signal);
    await checkLayers();
  });

  it("waits for a secret that arrives meanwhile", async () => {
    let assignments = emptyAssignmentSet;
    const prepareVolumes = async () => {
      assignments = { ...emptyAssignmentSet, isComplete: true };
      return [];
    };
    const tasks = tasksWith({
      storage: { ...volumes, prepare: prepareVolumes },
      assignments: () => assignments,
    });
    const secrets = [{ secretId: "s1", secretName: "key", file: { name: "key" } }];
    const task = aTask({ spec: { container: { image: "a:1", secrets } } });
    const prepare = () => tasks.prepare(task, new AbortController().signal);
    await assert.rejects(prepare, { code: "UNAVAILABLE" });
    await assert.rejects(prepare, { code: "FAILED_PRECONDITION" });
  });

  it("keeps the image's layers for a standalone container", async () => {
    const containers = await StandaloneContainers.open({ folder: join(folder, "records") }, {
      runtime: {
        list: () => [],
        find: () => undefined,
        reusable: { define: make },
        containerLogs: { withDefaults: withLogDefaults },
        host: { lackingControllers: [] },
      },
      images,
      volumes,
      onEvent: () => {},
      clock: new FakeClock(),
      random: systemRandom,
      log: silentLogger,
    } as never);
    await containers.create("web", aConfig({ image: "a:1" }), () => undefined);
    await checkLayers();
  });
});
