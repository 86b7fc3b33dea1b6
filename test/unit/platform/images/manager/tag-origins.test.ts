import { must } from "../../../../../src/base/assert.ts";
import type { HeldImageInput } from "../../../../../src/gen/skep/HeldImage.ts";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import type { SavedImageInput } from "../../../../../src/gen/skep/SavedImage.ts";
import type { ServiceInput } from "../../../../../src/gen/skep/Service.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import { tagRecordMigrations } from "../../../../../src/platform/images/manager/migrations/tag-records.ts";
import {
  pulledCopies,
  pulledDigestFor,
} from "../../../../../src/platform/images/manager/pulled-images.ts";
import { resolveTag } from "../../../../../src/platform/images/manager/resolve-tag.ts";
import { tagClaims, tagsOnNodes } from "../../../../../src/platform/images/manager/tag-claims.ts";
import { conflictOf } from "../../../../../src/platform/images/manager/tag-conflicts.ts";
import { applyNodeDescription } from "../../../../../src/platform/images/manager/tag-records.ts";
import { aCluster, aNode } from "../../../../support/fakes/builders.ts";
import { aNamedService, down, type State, stateWith } from "../../../../support/fakes/states.ts";
import { having, table } from "../../../../support/tables.ts";
import { copied, made, node, pulled } from "./nodes.ts";

const nowMs = 1_000;
const contextOf = (nodes: Node[], given: State = {}) => ({
  view: stateWith({ node: nodes, ...given }),
  imageInventory: new ClusterImageInventory(),
  nowMs,
});
const recordOn = (one: Node | undefined) => one?.description?.images?.images[0]?.tags[0]?.record;
const saved = (given: SavedImageInput) => ({
  cluster: [
    aCluster({ savedImages: { images: [{ id: "a", tag: "app:1", isTrusted: true, ...given }] } }),
  ],
});
const unknown = { learnedAtMs: 0, makerId: "", wasTrusted: false };

table(
  "the record of a tag that a worker has copied",
  ([nodes, given]: [Node[], State?]) =>
    recordOn(
      applyNodeDescription(
        contextOf(nodes, given),
        node("w1"),
        must(node("w1", [copied("a", 5)]).description, "the description"),
      ),
    ),
  {
    "names the manager that has made it": [
      [[node("m1", [made("a", 1)])]],
      { learnedAtMs: 0, makerId: "m1", wasTrusted: true },
    ],
    "gets no trust from a manager's pull": [
      [[node("m1", [pulled("a", 1)]), node("w2", [made("a", 1)])]],
      { ...unknown, makerId: "w2" },
    ],
    "takes no other copy for the original": [[[node("m1", [copied("a", 1)])]], unknown],
    "does not take the worker's own tag for it": [[[node("w1", [made("a", 1)])]], unknown],
    "has the trust of its backup": [[[], saved({})], { ...unknown, wasTrusted: true }],
    "gets none from an untrusted backup": [[[], saved({ isTrusted: false })], unknown],
    "gets none from that of another image": [[[], saved({ id: "b" })], unknown],
    "gets none from that of another tag": [[[], saved({ tag: "app:2" })], unknown],
    "gets no trust from a manager's other image": [[[node("m1", [made("b", 1)])]], unknown],
  },
);

table(
  "the upgrade of tags without a record",
  (nodes: Node[]) => {
    const tx = stateWith({ node: nodes });
    const changes = tagRecordMigrations(tx, nowMs);
    for (const change of changes) change(tx);
    return { changes, record: recordOn(tx.get("node", "w1")) };
  },
  {
    "takes the node's date": [
      [node("w1", [made("a", 5)])],
      having({ record: { learnedAtMs: 5, makerId: "w1" } }),
    ],
    "distrusts a date far ahead": [
      [node("w1", [made("a", 3_600_000)])],
      having({ record: { learnedAtMs: 0 } }),
    ],
    "passes over a node without tags": [[node("w1")], having({ changes: [] })],
    "does not take a copy for a build": [
      [node("w1", [copied("a", 5)])],
      having({ record: { makerId: "", wasTrusted: true } }),
    ],
  },
);

const ofRegistry = { ...pulled("a", 1, "sha256:d"), digests: ["sha256:d"] };
const maker = node("m1", [{ ...made("sha256:a", 1), digests: ["sha256:d"] }]);
const own = { digest: "sha256:a", architecture: "amd64", isPushed: false };

table(
  "the digest to which a service is pinned",
  ([reference, ...others]: [string, ...Node[]]) =>
    resolveTag(contextOf([maker, ...others]), reference),
  {
    "is the id that it names": [["other@sha256:a"], own],
    "is left to the registry whose digest it names": [
      ["app:1@sha256:d"],
      { digest: "", architecture: "", isPushed: false },
    ],
    "ignores a node that has not reported": [["app:1", aNode({ description: null })], having(own)],
  },
);

const pinned = (name: string, given: ServiceInput = {}) => ({
  service: [aNamedService("web", { task: { container: { image: `${name}@sha256:d` } } }, given)],
});
const workers = [node("w1"), node("w2", [ofRegistry])];

table(
  "the digest that a worker takes while the registry is silent",
  ([nodes, given]: [Node[], State?]) => pulledDigestFor(contextOf(nodes, given), "w1", "app:1"),
  {
    "is the one that another has pulled": [[workers], "sha256:d"],
    "needs trust if a service is pinned": [[workers, pinned("app:1")], ""],
    "needs none if that service is being removed": [
      [workers, pinned("app:1", { pendingDelete: true })],
      "sha256:d",
    ],
    "is not that of a node that is down": [[[node("w1"), node("m1", [ofRegistry], down)]], ""],
    "is not that of a build": [[[node("w1"), node("m1", [made("a", 1, "sha256:d")])]], ""],
    "is not that of another architecture": [
      [
        [
          node("w1", [], { description: { platform: { architecture: "aarch64" } } }),
          node("m1", [ofRegistry]),
        ],
      ],
      "",
    ],
    "is none for a removed node": [[[node("m1", [ofRegistry])]], ""],
  },
);

const making = (id: string, name: string, atMs: number, isPushed = false): HeldImageInput => ({
  id,
  tags: [{ name: "first:1" }, { name, kind: "TAG_MADE", atMs, isPushed }],
});

table(
  "a tag that a service runs from a registry",
  ([name, ...makers]: [string, ...[nodeId: string, imageId: string, isPushed?: boolean][]]) => {
    const nodes = makers.map(([id, imageId, isPushed], at) =>
      node(id, [making(imageId, name, at + 1, isPushed)]),
    );
    const context = contextOf(
      [node("w9", [{ id: "a", digests: ["sha256:d"] }]), ...nodes],
      pinned(name),
    );
    const claims = tagClaims(context, name);
    return {
      ids: claims.map(({ image }) => image.id),
      conflict: conflictOf(context, name, claims),
    };
  },
  {
    "is redefined by a trusted worker": [
      ["me/app:1", ["t1", "b"]],
      { ids: ["b"], conflict: undefined },
    ],
    "is not if it is official": [["app:1", ["t1", "b"]], having({ ids: [] })],
    "is not redefined by another worker": [
      ["me/app:1", ["w1", "b"]],
      having({ ids: [], conflict: /a registry's image.*=trust w1/ }),
    ],
    "stays with the worker that has made that very image": [
      ["me/app:1", ["w1", "a"], ["w2", "b"]],
      having({ ids: ["a"], conflict: /a registry's image/ }),
    ],
    "stays with a manager against a worker's push": [
      ["app:1", ["m1", "b"], ["w1", "c", true]],
      having({ ids: ["b"], conflict: /on manager m1.*give it another tag/ }),
    ],
    "needs another name for a worker's build if it is official": [
      ["app:1", ["w1", "b"]],
      having({ conflict: /give it another tag/ }),
    ],
  },
);

table(
  "the copies of a registry's image",
  (image: HeldImageInput) => pulledCopies(contextOf([node("m1", [image])]), "app:1").length,
  {
    "include a pulled one": [ofRegistry, 1],
    "include a pushed one": [making("a", "app:1", 1, true), 1],
    "exclude one that was only built": [made("a", 1), 0],
  },
);

table(
  "the conflict about a tag",
  (nodes: Node[]) => {
    const context = contextOf(nodes);
    return conflictOf(context, "app:1", tagClaims(context, "app:1"));
  },
  {
    "does not arise from a worker's build alone": [[node("w1", [made("a", 1)])], undefined],
    "does not arise from a worker's pull": [[node("w1", [pulled("a", 1)])], undefined],
    "does not arise from a trusted worker": [
      [node("m1", [pulled("a", 1)]), node("t1", [made("b", 2)])],
      undefined,
    ],
    "ends with a manager's later build": [
      [node("m1", [made("a", 2)]), node("w1", [made("b", 1)])],
      undefined,
    ],
    "names a manager's pull": [
      [node("m1", [pulled("a", 1)]), node("w1", [made("b", 2)])],
      /manager m1 has pulled/,
    ],
    "offers trust against a manager's earlier build": [
      [node("m1", [made("a", 1)]), node("w1", [made("b", 2)]), node("w2", [pulled("c", 3)])],
      /on manager m1.*=trust w1/,
    ],
  },
);

table(
  "the digests under a tag",
  (nodes: Node[]) => tagsOnNodes(contextOf(nodes), "app:1").map(({ digest }) => digest),
  {
    "take only the id of a worker's copy": [[node("w1", [copied("a", 1, "d")])], ["a"]],
    "believe a manager's copy": [[node("m1", [copied("a", 1, "d")])], ["d"]],
    "begin with a build in a tie, and go on by node": [
      [node("w2", [pulled("b", 1)]), node("w3", [made("c", 1)]), node("w1", [pulled("a", 1)])],
      ["c", "a", "b"],
    ],
  },
);
