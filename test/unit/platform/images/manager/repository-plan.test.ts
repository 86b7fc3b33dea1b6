import type { Node } from "../../../../../src/gen/skep/Node.ts";
import type { SavedImageInput } from "../../../../../src/gen/skep/SavedImage.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import { planImages } from "../../../../../src/platform/images/manager/saved/plan-images.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import { aNamedService, stateWith } from "../../../../support/fakes/states.ts";
import { having, table } from "../../../../support/tables.ts";
import { made, node } from "./nodes.ts";

const id = `sha256:${"a".repeat(64)}`;
const saved = {
  id,
  reference: "app:1",
  tag: "app:1",
  architecture: "amd64",
  isTrusted: true,
  state: "IMAGE_SAVED",
} as const;
const [maker, pinned] = [node("m1", [made(id, 1)]), `app:1@${id}`];

table(
  "the images that the repository must have",
  ([image, nodes, ...images]: [string, Node[], ...SavedImageInput[]]) =>
    planImages({
      view: stateWith({
        cluster: [aCluster({ savedImages: { images } })],
        node: nodes,
        service: [aNamedService("web", { task: { container: { image } } })],
      }),
      imageInventory: new ClusterImageInventory(),
      nowMs: 0,
    }),
  {
    "include a new build with its tag": [
      ["app:1", [maker]],
      having([{ ...saved, state: "IMAGE_UNSAVED" }]),
    ],
    "stay saved": [["app:1", [maker], saved], having([saved])],
    "outlive their nodes": [["app:1", [], saved], having([saved])],
    "are found by id under a new reference": [
      [pinned, [], { ...saved, id: "other" }, saved],
      having([{ id, reference: pinned, tag: "" }]),
    ],
    "lose a tag that has moved": [
      [pinned, [maker, node("m2", [made("b", 2)])]],
      having([{ id, tag: "", isTrusted: false }]),
    ],
    "keep it beside another architecture": [
      [pinned, [maker, node("m2", [{ ...made("b", 2), architecture: "arm64" }])]],
      having([{ id, tag: "app:1" }]),
    ],
    "stay lost without a holder": [
      ["app:1", [], { ...saved, state: "IMAGE_LOST" }],
      having([{ state: "IMAGE_LOST" }]),
    ],
    "are saved again from a holder": [
      ["app:1", [maker], { ...saved, state: "IMAGE_LOST" }],
      having([{ state: "IMAGE_UNSAVED" }]),
    ],
  },
);
