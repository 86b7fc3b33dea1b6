import assert from "node:assert/strict";
import { silentLogger } from "../../../src/base/log.ts";
import { GarbageCollector } from "../../../src/image/garbage-collector.ts";
import { ImageMaintenance } from "../../../src/image/image-maintenance.ts";
import { settle } from "../../support/fakes/fake-clock.ts";
import { inOrder, Steps, success } from "../../support/fakes/faults.ts";
import { partOf } from "../../support/tables.ts";

function collectorOf(steps: Steps): GarbageCollector {
  return new GarbageCollector(
    partOf({
      images: () => [],
      cachedLayers: () => [],
      content: {
        digests: async () => ["sha256:unused"],
        remove: steps.step("remove the blobs"),
        outlined: new Map(),
      },
      layers: { removeExcept: steps.step("remove the layers") },
      log: silentLogger,
    }),
  );
}

inOrder(
  "the removal of an image",
  ["write the index", "remove the blobs", "remove the layers", success],
  (steps) => {
    const list = {
      stored: [{ id: "sha256:image" }],
      change: steps.step("write the index"),
    };
    return new ImageMaintenance(partOf({ list, garbage: collectorOf(steps) })).remove(() => true);
  },
);

describe("the collection of image content", () => {
  it("waits for a pull, whose blobs no image has yet", async () => {
    const steps = new Steps();
    const collector = collectorOf(steps);
    await collector.lease(async () => {
      await collector.collect();
      steps.note("end of the pull");
    });
    await settle();
    assert.deepEqual(
      [...steps.begun],
      ["end of the pull", "remove the blobs", "remove the layers"],
    );
  });

  it("ends before a pull begins, which could rely on a blob that is being removed", async () => {
    const steps = new Steps({ name: "remove the blobs", strike: settle });
    const collector = collectorOf(steps);
    await Promise.all([collector.collect(), collector.lease(steps.step("pull"))]);
    assert.deepEqual([...steps.begun], ["remove the blobs", "remove the layers", "pull"]);
  });
});
