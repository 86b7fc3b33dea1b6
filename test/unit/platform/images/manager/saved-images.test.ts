import assert from "node:assert/strict";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import type { SavedImageInput } from "../../../../../src/gen/skep/SavedImage.ts";
import {
  expiredImages,
  imageReferenceTags,
  imageTags,
} from "../../../../../src/platform/backups/manager/repository/image-snapshots.ts";
import { ImageCatalog } from "../../../../../src/platform/images/manager/image-catalog.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import { locateSaved } from "../../../../../src/platform/images/manager/saved/locate-saved.ts";
import { planImages } from "../../../../../src/platform/images/manager/saved/plan-images.ts";
import { imageRecorder } from "../../../../../src/platform/images/manager/saved/record-images.ts";
import { imageProblems } from "../../../../../src/platform/problems/manager/detection/image-problems.ts";
import { aCluster, aService, aServiceSpec } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { completeListing } from "../../../../support/volumes/complete-listing.ts";
import { down, made, node, pulled } from "./nodes.ts";

function clusterOf(image: string, nodes: Node[], images: SavedImageInput[]) {
  const memory = createMemoryStore();
  memory.seed("cluster", aCluster({ repository: { id: "r" }, savedImages: { images } }));
  memory.seed("node", node("m"), ...nodes);
  memory.seed("service", aService({ spec: aServiceSpec({ task: { container: { image } } }) }));
  return memory;
}

function saved(reference: string, more: SavedImageInput = {}): SavedImageInput {
  return { reference, id: "a", architecture: "amd64", tag: "app:1", state: "IMAGE_SAVED", ...more };
}

describe("the images that the repository must have", () => {
  const maker = node("t", [made("a", 1)]);
  const arm = saved("app:1", { id: "b", architecture: "arm64" });
  const rows: [
    name: string,
    image: string,
    nodes: Node[],
    before: SavedImageInput[],
    want: string[],
  ][] = [
    ["include a pinned one", "app:1@a", [maker], [], ["a IMAGE_UNSAVED"]],
    ["include what a tag means", "app:1", [maker], [], ["a IMAGE_UNSAVED"]],
    ["leave out a registry's", "app:1", [node("t", [pulled("a", 1)])], [], []],
    ["outlast their nodes", "app:1@a", [], [saved("app:1@a")], ["a IMAGE_SAVED"]],
    ["outlast them under a tag", "app:1", [], [saved("app:1")], ["a IMAGE_SAVED"]],
    ["stay when the pin is dropped", "app:1", [], [saved("app:1@a")], ["a IMAGE_SAVED"]],
    ["follow a tag", "app:1", [node("t", [made("b", 2)])], [saved("app:1")], ["b IMAGE_UNSAVED"]],
    ["give a tag up to its registry", "app:1", [node("t", [pulled("b", 2)])], [saved("app:1")], []],
    ["keep another architecture", "app:1", [maker], [arm], ["a IMAGE_UNSAVED", "b IMAGE_SAVED"]],
    ["drop what nothing names", "other:1", [maker], [saved("app:1")], []],
    [
      "take a lost one back",
      "app:1",
      [maker],
      [saved("app:1", { state: "IMAGE_LOST" })],
      ["a IMAGE_UNSAVED"],
    ],
  ];
  for (const [name, image, nodes, before, want] of rows) {
    it(name, async () => {
      const { store } = clusterOf(image, nodes, before);
      const planned = planImages({
        view: store.view(),
        imageInventory: new ClusterImageInventory(),
        nowMs: 0,
      });
      assert.deepEqual(
        planned.map(({ id, state }) => `${id} ${state}`),
        want,
      );
      const changes = () =>
        imageRecorder().reconcile(store.view(), "", { nowMs: 0, newId: () => "" }).changes;
      await store.batch(changes());
      assert.deepEqual(changes(), []);
    });
  }

  const faults: [name: string, image: SavedImageInput, problems: number][] = [
    ["are no problem while they wait", saved("app:1", { state: "IMAGE_UNSAVED" }), 0],
    ["are a problem if saving fails", saved("old:1", { saveError: "full" }), 1],
    ["are a problem if reading fails", saved("app:1", { readError: "damaged" }), 1],
    ["are a problem if a service's is lost", saved("app:1", { state: "IMAGE_LOST" }), 1],
    ["are none if an earlier one is lost", saved("old:1", { state: "IMAGE_LOST" }), 0],
  ];
  for (const [name, image, problems] of faults) {
    it(name, () =>
      assert.equal(imageProblems(clusterOf("app:1", [], [image]).store.view()).length, problems),
    );
  }

  it("expire with the last backup of a swarm that needs them", () => {
    const image = (digit: string) => ({ id: `sha256:${digit.repeat(64)}` });
    const snapshot = (id: string, host: string, tags: string[]) => ({
      id,
      host,
      tags,
      timeMs: 0,
      paths: [],
    });
    const all = [
      ...["1", "2", "3"].map((digit) => snapshot(digit, "own", imageTags(image(digit).id))),
      snapshot("4", "other", imageTags(image("4").id)),
      snapshot("swarm", "own", imageReferenceTags([image("2")])),
    ];
    assert.deepEqual(expiredImages(completeListing(all), "own", [image("1")]), ["3"]);
  });
});

describe("the repository as the source of an image", () => {
  function sources(nodes: Node[], image: SavedImageInput, isRead = true): string {
    const { store, clock } = clusterOf("app:1", nodes, [image]);
    const request = {
      nodeId: "m",
      reference: "app:1",
      digest: "",
      failedNodeIds: [],
      isInquiry: false,
    };
    const located = new ImageCatalog(clock).locate(store.view(), "m", request);
    const offer = () => (isRead ? { nodeId: "leader", address: "" } : undefined);
    return locateSaved(store.view(), request, located, offer)
      .sources.map(({ nodeId }) => nodeId)
      .join();
  }
  const rows: [name: string, nodes: Node[], more: SavedImageInput, want: string][] = [
    ["comes after the nodes", [node("t", [made("a", 1)])], {}, "t"],
    ["stands in for a node that is down", [node("t", [made("a", 1)], down)], {}, "leader"],
    ["knows what a tag has meant", [], {}, "leader"],
    ["gives no older image for a tag", [node("t", [made("b", 2)], down)], {}, ""],
    ["gives none of another architecture", [], { architecture: "arm64" }, ""],
    ["lets no task wait for a lost one", [], { state: "IMAGE_LOST" }, ""],
  ];
  for (const [name, nodes, more, want] of rows) {
    it(name, () => assert.equal(sources(nodes, saved("app:1", more)), want));
  }
  it("lets the task wait while the image is read", () =>
    assert.throws(() => sources([], saved("app:1"), false), { code: "UNAVAILABLE" }));
});
