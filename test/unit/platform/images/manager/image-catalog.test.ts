import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import { imageKey } from "../../../../../src/model/images/image-key.ts";
import {
  authorizeImageRead,
  ImageCatalog,
} from "../../../../../src/platform/images/manager/image-catalog.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import { resolveTag } from "../../../../../src/platform/images/manager/resolve-tag.ts";
import { tagWarnings } from "../../../../../src/platform/images/manager/tag-warnings.ts";
import { aService, aServiceSpec, aTask } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { copied, down, labelled, made, node, pulled } from "./nodes.ts";

/** A cluster of these nodes, with one service that runs `image`. */
function contextOf(nodes: Node[], image = "other") {
  const { store, seed } = createMemoryStore();
  seed("node", ...nodes);
  seed("service", aService({ spec: aServiceSpec({ task: { container: { image } } }) }));
  return { view: store.view(), imageInventory: new ClusterImageInventory(), nowMs: 10 };
}

describe("imageKey", () => {
  const id = `sha256:${"a".repeat(64)}`;
  for (const [given, tag, digest] of [
    ["docker.io/library/app", "app:latest", ""],
    ["host:5000/library/app", "host:5000/library/app:latest", ""],
    [`me/app:1@${id}`, "me/app:1", id],
    [`app@${id}`, "", id],
    [id, "", id],
  ] as const) {
    it(`splits ${given}`, () => assert.deepEqual(imageKey(given), { tag, digest }));
  }
});

describe("resolveTag", () => {
  const rows = [
    { name: "leaves a pulled tag to its registry", given: [node("w", [pulled("a", 1)])], want: "" },
    {
      name: "takes the newest image",
      given: [node("m", [made("a", 1)]), node("t", [made("b", 2)])],
      want: "b",
    },
    { name: "remembers a node that is down", given: [node("w", [made("a", 1)], down)], want: "a" },
    {
      name: "remembers a tag of which only a copy is left",
      given: [node("w", [copied("a", 1)])],
      want: "a",
    },
    {
      name: "takes the registry's digest of a pushed image",
      given: [node("w", [made("a", 1, "d")])],
      want: "d",
    },
    {
      name: "ignores a worker's pull",
      given: [node("w1", [made("a", 1)]), node("w2", [pulled("b", 2)])],
      want: "a",
    },
    {
      name: "lets no worker redefine a tag that a manager has pulled",
      given: [
        node("m1", [pulled("a", 1)]),
        node("t", [made("b", 2)]),
        node("m2", [copied("b", 2)]),
      ],
      want: "",
    },
    {
      name: "lets a manager redefine such a tag",
      given: [node("m1", [pulled("a", 1)]), node("m2", [made("b", 2)])],
      want: "b",
    },
    {
      name: "gives a tag back to the registry when a manager pulls it",
      given: [node("m1", [pulled("a", 3)]), node("m2", [made("b", 2)])],
      want: "",
    },
    {
      name: "ignores the tags of a node with the label",
      given: [node("w", [made("a", 1)], labelled("ignore"))],
      want: "",
    },
  ];
  for (const { name, given, want } of rows) {
    it(name, () =>
      assert.equal(resolveTag(contextOf(given), "docker.io/library/app:1").digest, want),
    );
  }

  for (const [name, maker, running, want] of [
    ["lets no worker redefine an official image that a service runs", "t", "app:1@d", ""],
    ["lets a manager redefine such an image", "m", "app:1@d", "b"],
    ["lets a worker replace an image that was made in the swarm", "w2", "app:1@a", "b"],
    ["lets a worker replace an image that is lost", "w2", "app:1@gone", "b"],
    ["lets a worker make another tag of an official image", "w2", "app:2@d", "b"],
  ] as const) {
    it(name, () => {
      const nodes = [node("w1", [{ id: "a", digests: ["d"] }]), node(maker, [made("b", 2)])];
      assert.equal(resolveTag(contextOf(nodes, running), "app:1").digest, want);
    });
  }

  it("pins nothing that some nodes could not run", () => {
    const beside = (other: Node) => () =>
      resolveTag(contextOf([node("m", [made("a", 1)]), other]), "app:1");
    assert.throws(
      beside(node("t", [{ ...made("b", 2), architecture: "arm64" }])),
      /several architectures/,
    );
  });
});

describe("tagWarnings", () => {
  for (const [name, onManager, reference, want] of [
    ["names the worker of a pinned image", made("a", 1), "app:1@b", /is the one .* worker w$/],
    [
      "names the worker of a copied, unpinned image",
      copied("b", 2),
      "app:1",
      /is the one .* worker w$/,
    ],
    ["says why a worker's image is passed over", pulled("a", 1), "app:1@d", /is not the one/],
    ["is silent when a manager has made the same image", made("b", 1), "app:1@b", /^$/],
    ["is silent about a manager's newer image", made("a", 3), "app:1@a", /^$/],
    ["is silent about a digest that the user chose", made("a", 1), "app:1@a", /^$/],
  ] as const) {
    it(name, () => {
      const context = contextOf([
        node("m", [onManager]),
        node("w", [made("b", 2)], labelled("trust")),
      ]);
      assert.match(tagWarnings(context, reference).join(), want);
    });
  }

  it("is not silenced by a worker that calls its image a copy", () => {
    assert.match(
      tagWarnings(contextOf([node("w", [copied("b", 2)])]), "app:1@b").join(),
      /worker w/,
    );
  });
});

describe("ImageCatalog", () => {
  const reference = "app:1@a";
  const spec = { container: { image: reference } };
  const origin = node("origin", [made("a", 1)]);
  const image = must(origin.description?.images?.images[0], "the image");

  function clusterOf(...nodes: Node[]) {
    const { store, seed, clock } = createMemoryStore();
    seed("node", ...nodes);
    seed("task", ...nodes.map(({ id }) => aTask({ id, nodeId: id, spec })));
    const catalog = new ImageCatalog(clock);
    const sourcesOf = (id: string, ...failedNodeIds: string[]): string =>
      catalog
        .locate(store.view(), id, { reference, digest: "", failedNodeIds, isInquiry: false })
        .sources.map(({ nodeId }) => nodeId)
        .join();
    const release = (id: string): string => catalog.release(store.view(), id, image, true);
    return { store, seed, sourcesOf, release };
  }

  it("sends one of 100 nodes to the origin, and at most three to any other", () => {
    const ids = Array.from({ length: 100 }, (_, index) => `w${index}`);
    const { sourcesOf } = clusterOf(origin, ...ids.map((id) => node(id)));
    const sources = ids.map((id) => sourcesOf(id));
    assert.deepEqual(sources.slice(0, 4), ["origin", "w0", "w1", "w2"]);
    assert.equal(sources.lastIndexOf("origin"), 0);
    assert.ok(ids.every((id) => sources.filter((source) => source === id).length <= 3));
  });

  it("never sends a node to one that reads from it", () => {
    const { sourcesOf } = clusterOf(origin, node("w1"), node("w2"));
    assert.deepEqual([sourcesOf("w1"), sourcesOf("w2")], ["origin", "w1"]);
    assert.deepEqual([sourcesOf("w1", "origin"), sourcesOf("w2", "w1")], ["", "origin"]);
  });

  it("names several copies that are up, and a manager after a failure", () => {
    const copy = [copied("a", 1)];
    const { sourcesOf } = clusterOf(
      origin,
      node("a", copy),
      node("b", copy),
      node("c", copy, down),
      node("m", copy),
      node("w"),
    );
    assert.deepEqual([sourcesOf("w"), sourcesOf("w", "a")], ["a,b,m", "m"]);
  });

  it("lets a manager read any image", () => {
    const { store, seed } = clusterOf(origin);
    seed("node", node("m"));
    assert.doesNotThrow(() => authorizeImageRead(store.view(), "m", "other:1"));
  });

  it("lets a worker read only the images of tasks that it is to run", () => {
    const { store, seed } = clusterOf(origin);
    seed("node", node("w"));
    seed("task", aTask({ nodeId: "w", spec, desiredState: "SHUTDOWN" }));
    authorizeImageRead(store.view(), "origin", reference);
    assert.throws(() => authorizeImageRead(store.view(), "origin", "other:1"), /has no task/);
    assert.throws(() => authorizeImageRead(store.view(), "w", reference), /has no task/);
  });

  for (const field of ["spec", "previousSpec"]) {
    it(`keeps one copy for the ${field} of a service when it is removed on all nodes together`, () => {
      const { seed, release } = clusterOf(origin, node("w", [image]), node("off", [image], down));
      seed("service", aService({ [field]: aServiceSpec({ task: spec }) }));
      assert.deepEqual([release("origin"), release("w")], ["", "web"]);
    });
  }

  it("releases the last copy of an unused image", () => {
    assert.equal(clusterOf(origin).release("origin"), "");
  });
});
