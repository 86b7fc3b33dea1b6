import assert from "node:assert/strict";
import {
  type ImageFinder,
  imageOfContainer,
} from "../../../src/worker/executor/container-image.ts";

describe("the image of a task's container", () => {
  const all = Object.entries({ old: ["a", "b"], twin: ["a", "c"], tagged: ["a", "c"] }).map(
    ([id, layers]): object => ({ id, layers }),
  ) as ReturnType<ImageFinder["list"]>;
  const images: ImageFinder = {
    list: () => all,
    find: (name) => all.find(({ id }) => id === name.replace("web:1", "tagged")),
    layers: { path: (diffId) => `/${diffId}` },
  };
  const log = { driver: "", options: {}, image: "web:1" };
  for (const [name, spec, want] of [
    ["is the recorded one", { imageId: "twin", layerPaths: ["/c", "/a"] }, "twin"],
    ["is the tag's without a record, if the layers fit", { layerPaths: ["/c", "/a"] }, "tagged"],
    ["is found by its layers if the tag has moved", { layerPaths: ["/b", "/a"] }, "old"],
    ["is unknown if none has its layers", { layerPaths: ["/a"] }, undefined],
  ] as const) {
    it(name, () => assert.equal(imageOfContainer({ ...spec, log }, images)?.id, want));
  }
});
