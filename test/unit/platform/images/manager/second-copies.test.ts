import assert from "node:assert/strict";
import { stackLabel } from "../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../src/base/assert.ts";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import type { TaskSpecInput } from "../../../../../src/gen/skep/TaskSpec.ts";
import { copyReconciler } from "../../../../../src/platform/images/manager/copy-reconciler.ts";
import { DelegatedLogins } from "../../../../../src/platform/images/manager/delegated-logins.ts";
import {
  authorizeImageRead,
  ImageCatalog,
} from "../../../../../src/platform/images/manager/image-catalog.ts";
import { pullLogin } from "../../../../../src/platform/images/manager/pull-login.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { copied, down, made, node, pulled } from "./nodes.ts";

const minuteMs = 60_000;
const maker = node("w0", [made("a", 1)]);

function clusterOf(nodes: Node[], image = "app:1@a", more: TaskSpecInput = {}) {
  const { store, seed, clock } = createMemoryStore();
  const service = aService({ spec: aServiceSpec({ task: { container: { image }, ...more } }) });
  seed("node", ...nodes);
  seed("service", service);
  const logins = new DelegatedLogins({ store, clock });
  const reconciler = copyReconciler(logins);
  /** Reconciles, and returns all orders. */
  async function orders(laterMs = 0): Promise<string> {
    const context = { nowMs: clock.now() + laterMs, newId: () => "" };
    for (const key of reconciler.reconcile(store.view(), "", context).alsoDecide ?? []) {
      await store.batch(reconciler.reconcile(store.view(), key, context).changes);
      assert.deepEqual(reconciler.reconcile(store.view(), key, context).changes, []);
    }
    return [...store.view().all("node")]
      .flatMap(({ id, imageOrders }) => imageOrders.map(({ reference }) => `${id} ${reference}`))
      .sort()
      .join();
  }
  const change = (id: string, fields: Partial<Node>) =>
    store.update((tx) => tx.update("node", { ...must(tx.get("node", id), id), ...fields }));
  return { store, seed, clock, service, orders, change, logins };
}

describe("the second copy of a service's image", () => {
  const withDescription = (id: string, fields: object): Node => {
    const one = node(id);
    return aNode({ ...one, description: { ...one.description, ...fields } });
  };
  const full = withDescription("m", { pressure: { shortages: [{ resource: "disk" }] } });
  const rows: [name: string, nodes: Node[], want: string, image?: string][] = [
    ["goes to a manager first", [maker, node("w1"), node("m")], "m app:1@a"],
    ["avoids a full disk", [maker, full, node("w1")], "w1 app:1@a"],
    [
      "avoids a drained node",
      [maker, node("m", [], { spec: { availability: "DRAIN" } }), node("w1")],
      "w1 app:1@a",
    ],
    [
      "is ordered by its digest for a service without one",
      [maker, node("w1")],
      "w1 app:1@a",
      "app:1",
    ],
    [
      "replaces one on a node that is down",
      [maker, node("m", [copied("a", 1)], down), node("w1")],
      "w1 app:1@a",
    ],
    ["is enough", [maker, node("m", [copied("a", 1)]), node("w1")], ""],
    [
      "is made of a registry's image too",
      [node("w0", [{ id: "a", digests: ["d"] }]), node("m")],
      "m app:1@d",
      "app:1@d",
    ],
    ["is made of a pulled tag", [node("w0", [pulled("a", 1, "d")]), node("m")], "m app:1", "app:1"],
    [
      "of a pulled image spares a full disk",
      [node("w0", [pulled("a", 1, "d")]), full],
      "",
      "app:1",
    ],
    ["is not made of an unused image", [maker, node("m")], "", "other"],
    [
      "is not asked of a node that has not reported its images",
      [maker, withDescription("m", { images: null })],
      "",
    ],
    [
      "is not asked of another architecture",
      [maker, withDescription("m", { platform: { architecture: "aarch64" } })],
      "",
    ],
  ];
  for (const [name, nodes, want, image] of rows) {
    it(name, async () => assert.equal(await clusterOf(nodes, image).orders(), want));
  }

  it("goes to a node that may run the service, which may then read the image", async () => {
    const placement = { constraints: ["node.role==worker"] };
    const { store, orders } = clusterOf([maker, node("m"), node("w1")], "app:1@a", { placement });
    assert.throws(() => authorizeImageRead(store.view(), "w1", "app:1@a"), /has no task/);
    assert.equal(await orders(), "w1 app:1@a");
    authorizeImageRead(store.view(), "w1", "app:1@a");
  });

  it("is left to a task that fetches it, for a while", async () => {
    const { store, service, orders } = clusterOf([maker, node("m"), node("w1")]);
    const task = aTask({ serviceId: service.id, nodeId: "w1", status: { state: "PREPARING" } });
    await store.update((tx) => tx.create("task", task));
    assert.deepEqual([await orders(), await orders(3 * minuteMs)], ["", "m app:1@a"]);
  });

  it("is asked of further nodes until one has it", async () => {
    const { orders, change } = clusterOf([
      maker,
      ...["w1", "w2", "w3", "w4"].map((id) => node(id)),
    ]);
    const asked: string[] = [];
    for (const minutes of [0, 1, 3, 6, 9])
      asked.push((await orders(minutes * minuteMs)).replaceAll(" app:1@a", ""));
    assert.deepEqual(asked, ["w1", "w1", "w1,w2", "w1,w2,w3", "w2,w3,w4"]);
    await change("w3", { description: node("w3", [copied("a", 1)]).description });
    assert.equal(await orders(), "");
  });

  it("of a pulled image is not pruned", () => {
    const nodes = ["w0", "w1"].map((id) => node(id, [{ id: "a", digests: ["d"] }]));
    const { store, clock } = clusterOf(nodes, "app:1@d");
    const image = must(nodes[0]?.description?.images?.images[0], "the image");
    assert.equal(new ImageCatalog(clock).release(store.view(), "w0", image), "web");
  });

  for (const [holder, reader, want] of [
    ["m1", "w", "d"],
    ["m1", "m", "d"],
    ["w1", "w", "d"],
    ["w1", "m", undefined],
  ] as const) {
    it(`of a tag on ${holder} ${want ? "stands" : "does not stand"} in for the registry on ${reader}`, async () => {
      const { store, clock, orders } = clusterOf(
        [node(holder, [pulled("a", 1, "d")]), node(reader)],
        "app:1",
      );
      await orders();
      const request = { reference: "app:1", digest: "", failedNodeIds: [], isInquiry: false };
      assert.equal(
        new ImageCatalog(clock).locate(store.view(), reader, request).pulledDigest,
        want,
      );
    });
  }

  it("stays when all nodes prune together, unless a user names it", () => {
    const { store, clock } = clusterOf([
      maker,
      node("w1", [copied("a", 1)]),
      node("w2", [copied("a", 1)]),
    ]);
    const catalog = new ImageCatalog(clock);
    const image = must(maker.description?.images?.images[0], "the image");
    const release = (id: string, isNamed = false) =>
      catalog.release(store.view(), id, image, isNamed);
    assert.deepEqual([release("w0"), release("w1"), release("w2")], ["", "web", "web"]);
    assert.deepEqual([release("w1", true), release("w2", true)], ["", "web"]);
  });
});

describe("a lent login", () => {
  const login = { reference: "app:1@d", registryAuth: "secret" };

  it("serves one image of its stack, on nodes that may run it, until it ends", async () => {
    const placement = { constraints: ["node.id==w2"] };
    const { store, clock, logins, orders } = clusterOf([node("w1"), node("w2")], "app:1@d", {
      placement,
    });
    const seen = async () => [
      await orders(),
      ...["w1", "w2"].map((id) => pullLogin(store.view(), logins, id, "app:1@d")),
    ];
    logins.delegate("other", [login]);
    logins.delegate("", [{ ...login, reference: "app:2@e" }]);
    assert.deepEqual(await seen(), ["", "", ""]);
    logins.delegate("", [login]);
    assert.deepEqual(await seen(), ["w2 app:1@d", "", "secret"]);
    await clock.advance(16 * minuteMs);
    assert.deepEqual(await seen(), ["", "", ""]);
  });

  it("serves no task of another stack with the same image, and no build", () => {
    const { store, seed, logins } = clusterOf([node("m"), node("w1"), node("w2")], login.reference);
    const task = { container: { image: login.reference } };
    for (const [id, nodeId] of [
      ["shop", "w1"],
      ["blog", "w2"],
    ] as const) {
      const annotations = { name: id, labels: { [stackLabel]: id } };
      seed("service", aService({ id, spec: aServiceSpec({ annotations, task }) }));
      seed("task", aTask({ id, serviceId: id, nodeId, spec: task }));
    }
    seed("task", aTask({ serviceId: "shop", nodeId: "w2", spec: task, desiredState: "SHUTDOWN" }));
    logins.delegate("shop", [login]);
    assert.deepEqual(
      ["w1", "w2", "m"].map((id) => pullLogin(store.view(), logins, id, login.reference)),
      ["secret", "", ""],
    );
    const spec = { ...task, oneOff: { serviceId: "shop" } };
    seed("task", aTask({ id: "command", serviceId: "", nodeId: "m", spec }));
    assert.equal(pullLogin(store.view(), logins, "m", login.reference), "secret");
  });

  it("is refused if it is too large, and the former one stays", () => {
    const { logins } = clusterOf([]);
    logins.delegate("shop", [login]);
    assert.throws(
      () => logins.delegate("shop", [{ ...login, registryAuth: "x".repeat(2 ** 20) }]),
      /1 MiB/,
    );
    assert.equal(logins.find("shop", login.reference), "secret");
  });
});
