import assert from "node:assert/strict";
import { silentLogger } from "../../../src/base/log.ts";
import type { StoredSpec } from "../../../src/runtime/container/container-record.ts";
import type { ContainerInfo } from "../../../src/runtime/container-spec.ts";
import { imageOfContainer } from "../../../src/worker/executor/container-image.ts";
import {
  type RecordImagesDeps,
  recordImages,
} from "../../../src/worker/migrations/container-images.ts";

describe("the image of a stored container", () => {
  const all = Object.entries({ old: ["a", "b"], twin: ["a", "c"], tagged: ["a", "c"] }).map(
    ([id, layers]): object => ({ id, layers }),
  ) as ReturnType<RecordImagesDeps["images"]["list"]>;
  const images: RecordImagesDeps["images"] = {
    list: () => all,
    find: (name) => all.find(({ id }) => id === name.replace("web:1", "tagged")),
    layers: { path: (diffId) => `/${diffId}` },
  };
  const stored: Partial<StoredSpec> = {
    id: "c1",
    labels: { "com.docker.swarm.task.id": "t1" },
    log: { driver: "", options: {}, image: "web:1" },
    layerPaths: ["/c", "/a"],
  };
  const cases: { name: string; given: Partial<StoredSpec>; isDiskFull?: true; want?: string }[] = [
    { name: "is the recorded one", given: { imageId: "twin" }, want: "twin" },
    { name: "is the tag's without a record, if the layers fit", given: {}, want: "tagged" },
    {
      name: "is found by its layers if the tag has moved",
      given: { layerPaths: ["/b", "/a"] },
      want: "old",
    },
    { name: "is unknown if none has its layers", given: { layerPaths: ["/a"] } },
    { name: "is not recorded for a standalone container", given: { labels: {} } },
    { name: "is known even if it cannot be stored", given: {}, isDiskFull: true, want: "tagged" },
  ];
  for (const { name, given, isDiskFull, want } of cases) {
    it(name, async () => {
      let spec = { ...stored, ...given } as StoredSpec;
      const runtime: RecordImagesDeps["runtime"] = {
        list: () => [{ id: spec.id, labels: spec.labels } as ContainerInfo],
        spec: () => spec,
        async amendSpec(_id, change) {
          spec = { ...spec, ...change };
          if (isDiskFull) throw new Error("no space left on device");
        },
      };
      await recordImages({ runtime, images, log: silentLogger });
      assert.equal(imageOfContainer(spec, images)?.id, want);
    });
  }
});
