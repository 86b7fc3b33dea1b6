import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import type { HeldImageInput } from "../../../../../src/gen/skep/HeldImage.ts";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import { migrateTagRecords } from "../../../../../src/platform/images/manager/migrations/tag-records.ts";
import { resolveTag } from "../../../../../src/platform/images/manager/resolve-tag.ts";
import { applyNodeDescription } from "../../../../../src/platform/images/manager/tag-records.ts";
import { tagsLabelOf } from "../../../../../src/platform/images/manager/tag-rights.ts";
import { aService, aServiceSpec } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { copied, labelled, made, node, pulled } from "./nodes.ts";

type Report = readonly [nodeId: string, ...images: HeldImageInput[]];
const hourMs = 3_600_000;

/** A cluster whose nodes have joined without images. The leader gets one report each hour. */
class Swarm {
  readonly #nodes = new Map<string, Node>();
  #nowMs = 0;
  running = "other";

  constructor(...reports: Report[]) {
    for (const [id] of reports) this.put(node(id));
    for (const report of reports) this.report(...report);
  }

  get context() {
    const { store, seed } = createMemoryStore();
    seed("node", ...this.#nodes.values());
    seed(
      "service",
      aService({ spec: aServiceSpec({ task: { container: { image: this.running } } }) }),
    );
    return { view: store.view(), imageInventory: new ClusterImageInventory(), nowMs: this.#nowMs };
  }

  put(one: Node): void {
    this.#nodes.set(one.id, one);
  }

  get(id: string): Node {
    return must(this.#nodes.get(id), id);
  }

  remove(id: string): void {
    this.#nodes.delete(id);
  }

  report(...[id, ...images]: Report): void {
    this.#nowMs += hourMs;
    this.put(
      applyNodeDescription(this.context, this.get(id), must(node(id, images).description, id)),
    );
  }

  /** The digest, with "?" if a registry goes first; "refused" for a conflict. */
  meaning(isBase = false): string {
    const { digest, isUntrusted, conflict } = resolveTag(this.context, "app:1", isBase);
    return conflict ? "refused" : digest + (isUntrusted ? "?" : "");
  }
}

const pushed = (id: string, digest: string): HeldImageInput => ({
  id,
  digests: [digest],
  tags: [{ name: "app:1", kind: "TAG_MADE", digest, isPushed: true }],
});

describe("the tag of a worker", () => {
  const [a, b] = [made("a", 1), made("b", 1)];
  const rows: [name: string, reports: Report[], forService: string, asBase: string][] = [
    [
      "counts for a name that only workers have made",
      [
        ["w1", a],
        ["w2", b],
      ],
      "b?",
      "refused",
    ],
    [
      "is in conflict with a manager's older one",
      [
        ["m", a],
        ["w", b],
      ],
      "refused",
      "refused",
    ],
    [
      "is in conflict with a trusted worker's",
      [
        ["t", a],
        ["w", b],
      ],
      "refused",
      "refused",
    ],
    [
      "is in conflict with a manager's pull",
      [
        ["m", pulled("a", 1)],
        ["w", b],
      ],
      "refused",
      "refused",
    ],
    [
      "is in conflict with the copy of a manager's",
      [["m", a], ["w1", copied("a", 1)], ["m"], ["w2", b]],
      "refused",
      "refused",
    ],
    [
      "is no conflict for the same image",
      [
        ["m", a],
        ["w", a],
      ],
      "a",
      "a",
    ],
    [
      "yields to a manager's later build",
      [
        ["w", b],
        ["m", a],
      ],
      "a",
      "a",
    ],
    [
      "yields to a manager's later pull",
      [
        ["w", b],
        ["m", pulled("a", 1)],
      ],
      "",
      "",
    ],
    ["leaves the name to the registry after a push", [["w", pushed("b", "d")]], "d?", ""],
    [
      "does so when a manager has pushed too",
      [
        ["m", pushed("a", "c")],
        ["w", pushed("b", "d")],
      ],
      "c",
      "c",
    ],
    [
      "wins with trust",
      [
        ["m", a],
        ["t", b],
      ],
      "b",
      "b",
    ],
    ["gains nothing from a copy on a manager", [["w", b], ["m", copied("b", 1)], ["w"]], "b?", ""],
    [
      "gains nothing by calling itself a copy",
      [
        ["m", a],
        ["w", copied("b", 9e12)],
      ],
      "a",
      "a",
    ],
    [
      "cannot give a manager's image another digest",
      [["m", a], ["w", copied("a", 1, "x")], ["m"]],
      "a",
      "a",
    ],
  ];
  for (const [name, reports, forService, asBase] of rows) {
    it(name, () => {
      const swarm = new Swarm(...reports);
      assert.deepEqual([swarm.meaning(), swarm.meaning(true)], [forService, asBase]);
    });
  }

  it("is refused with the names of both nodes, and both ways out", () => {
    assert.match(
      resolveTag(new Swarm(["m", a], ["w", b]).context, "app:1").conflict ?? "",
      /worker w, .* manager m\. .*skep.image-tags=trust w".* "skep image rm app:1" on w/,
    );
  });

  it("does not count against a registry that has answered for a service", () => {
    const swarm = new Swarm(["w1", { id: "a", digests: ["d"] }], ["w2", b]);
    swarm.running = "app:1@d";
    assert.equal(swarm.meaning(), "refused");
  });

  it("loses its trust in all copies with the label, but not when its node is removed", () => {
    const swarm = new Swarm(["t", b], ["m", copied("b", 1)]);
    const relabel = (value: string) =>
      swarm.put({ ...swarm.get("t"), spec: node("t", [], labelled(value)).spec });
    relabel("");
    assert.equal(swarm.meaning(), "b?");
    relabel("ignore");
    assert.equal(swarm.meaning(), "");
    swarm.remove("t");
    assert.equal(swarm.meaning(), "b");
  });
});

describe("the order of tags", () => {
  const forged = {
    ...made("a", 1),
    tags: [{ name: "app:1", kind: "TAG_MADE", record: { learnedAtMs: 9e12 } }],
  } as const;
  const rows: [name: string, reports: Report[], want: string][] = [
    [
      "ignores a clock that is ahead",
      [
        ["t", made("a", 2 * hourMs + 1000)],
        ["m", made("b", 2 * hourMs)],
      ],
      "b",
    ],
    [
      "ignores a clock that is behind",
      [
        ["m", made("a", hourMs)],
        ["t", made("b", 1)],
      ],
      "b",
    ],
    [
      "stays when a node reports again",
      [
        ["t", made("a", 1)],
        ["m", made("b", 1)],
        ["t", made("a", 1)],
      ],
      "b",
    ],
    [
      "changes when a tag is set again",
      [
        ["t", made("a", 1)],
        ["m", made("b", 1)],
        ["t", made("a", 2)],
      ],
      "a",
    ],
    [
      "puts a late copy with its original",
      [
        ["t", made("a", 1)],
        ["m", made("b", 1)],
        ["m2", copied("a", 1)],
      ],
      "b",
    ],
    [
      "ignores a record that the node has written",
      [
        ["t", { ...forged, tags: [...forged.tags] }],
        ["m", made("b", 1)],
      ],
      "b",
    ],
  ];
  for (const [name, reports, want] of rows) {
    it(name, () => assert.equal(new Swarm(...reports).meaning(), want));
  }

  it("does not let a node that joins replace an image with an old one", () => {
    const swarm = new Swarm(["m", made("b", hourMs)]);
    swarm.put({ ...node("m2"), description: null });
    swarm.report("m2", made("a", 1));
    assert.equal(swarm.meaning(), "b");
  });
});

describe("the tags that an older leader has stored", () => {
  for (const [name, stored, want] of [
    ["give trust to a worker that has made one", node("w", [made("a", 0)]), "trust"],
    ["give none for pulls and copies", node("w", [pulled("a", 0), copied("b", 0)]), undefined],
    ["give none to a manager", node("m", [made("a", 0)]), undefined],
    ["leave another label alone", node("w", [made("a", 0)], labelled("ignore")), "ignore"],
  ] as const) {
    it(name, () => {
      const { context } = new Swarm();
      const after = migrateTagRecords(context, stored);
      assert.equal(tagsLabelOf(after), want);
      const withoutLabel = { ...after, spec: node("w").spec };
      assert.equal(migrateTagRecords(context, withoutLabel), withoutLabel);
    });
  }

  it("keep their order", () => {
    const swarm = new Swarm(["m"]);
    for (const one of [node("w", [made("b", 2)]), node("m", [made("a", 1)])])
      swarm.put(migrateTagRecords(swarm.context, one));
    assert.equal(swarm.meaning(), "b");
  });

  it("are not faked by a worker that joins with tags", () => {
    const swarm = new Swarm();
    swarm.put({ ...node("w"), description: null });
    for (const atMs of [1, 2]) swarm.report("w", made("a", atMs));
    assert.equal(tagsLabelOf(swarm.get("w")), undefined);
  });
});
