import assert from "node:assert/strict";
import type { NodeInput } from "../../../src/gen/skep/Node.ts";
import { chooseBuildNode } from "../../../src/model/build-nodes.ts";
import { aNode } from "../../support/fakes/builders.ts";

const annotations = { labels: { "skep.builder": "true" } };
const builder = (id: string, more: NodeInput = {}) =>
  aNode({
    id,
    spec: { annotations },
    description: { hostname: id, features: ["build-nodes"] },
    ...more,
  });
const down = { status: { state: "DOWN" } } as const;
const wish = { ownId: "own", affinity: "shop", fits: ({ id }: { id: string }) => id !== "arm" };

describe("the node of a build", () => {
  for (const [name, nodes, want] of [
    ["is the manager without a label", [aNode()], undefined],
    ["is the manager if it has the label", [builder("own")], undefined],
    ["has the label and is ready", [aNode(), builder("a", down), builder("b")], "b"],
    ["may be paused", [builder("a", { spec: { annotations, availability: "PAUSE" } })], "a"],
    ["has the architecture of the image", [builder("arm"), builder("b")], "b"],
    ["has another architecture if all have", [builder("arm")], "arm"],
  ] as const) {
    it(name, () => assert.equal(chooseBuildNode(nodes, wish)?.id, want));
  }

  it("needs no label if only a stand-in has the architecture of the image", () => {
    const nodes = ["arm", "b"].map((id) => builder(id, { spec: {} }));
    const choose = (ownId: string, may: boolean) =>
      chooseBuildNode(nodes, { ...wish, ownId, isAllowedAsFallback: () => may })?.id;
    assert.deepEqual(
      [choose("arm", true), choose("arm", false), choose("b", true)],
      ["b", undefined, undefined],
    );
  });

  it("stays the same for a stack while others come and go, and differs between stacks", () => {
    const nodes = [..."abcd"].map((id) => builder(id));
    const chosen = chooseBuildNode(nodes, wish);
    for (const gone of nodes.filter((node) => node !== chosen))
      assert.equal(chooseBuildNode(nodes.filter((node) => node !== gone).reverse(), wish), chosen);
    const all = [..."0123456789"].map((affinity) => chooseBuildNode(nodes, { ...wish, affinity }));
    assert.ok(new Set(all).size > 1);
  });

  it("is missing with a reason for each node that has the label", () => {
    const nodes = [
      builder("a", down),
      builder("b", { spec: { annotations, availability: "DRAIN" } }),
    ];
    assert.throws(
      () => chooseBuildNode(nodes, wish),
      /a is not ready, b is drained.*--label-rm skep.builder/,
    );
  });
});
