import type { HeldImage, HeldImageInput } from "../../../../../src/gen/skep/HeldImage.ts";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import { unusedTags } from "../../../../../src/platform/images/manager/needed-images.ts";
import { tagWarnings } from "../../../../../src/platform/images/manager/tag-warnings.ts";
import { aNamedService, stateWith } from "../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../support/tables.ts";
import { made, node, pulled } from "./nodes.ts";

const manager = node("m1", [pulled("a", 1, "sha256:d")]);
const pushed: HeldImageInput = {
  id: "b",
  tags: [{ name: "app:1", kind: "TAG_MADE", atMs: 2, isPushed: true }],
};

table(
  "the warning for a service with a registry's image",
  (nodes: Node[]) =>
    tagWarnings(
      { view: stateWith({ node: nodes }), imageInventory: new ClusterImageInventory(), nowMs: 0 },
      "app:1@sha256:d",
    ),
  {
    "is none if a worker has pulled it": [[node("w1", [pulled("a", 1, "sha256:d")])], []],
    "names a worker's later build": [
      [manager, node("w1", [made("b", 2)])],
      having([/worker w1, because a worker cannot redefine/]),
    ],
    "names that of a trusted worker": [
      [manager, node("t1", [made("b", 2)])],
      having([/worker t1, because only a manager/]),
    ],
    "is none if the worker has pushed its build": [[manager, node("w1", [pushed])], []],
    "is none if the worker has tagged the same image": [
      [manager, node("w1", [made("a", 2, "sha256:d")])],
      [],
    ],
  },
);

table(
  "the unused tags of an image",
  (image: string) =>
    unusedTags(stateWith({ service: [aNamedService("web", { task: { container: { image } } })] }), [
      partOf<HeldImage>({ tags: [{ name: "app:1" }] }),
    ]),
  {
    "exclude that of a pinned service": ["app:1@sha256:a", []],
    "include one that no service names": ["other:1@sha256:a", ["app:1"]],
  },
);
