import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { AssignmentIndex } from "../../../../../../src/manager/dispatcher/assignment-index.ts";
import { NodeAssignments } from "../../../../../../src/manager/dispatcher/node-assignments.ts";
import { updateConfigOf } from "../../../../../../src/model/defaults.ts";
import { rollbackSettings } from "../../../../../../src/model/rollback-settings.ts";
import { checkRouteClaims } from "../../../../../../src/platform/sites/manager/routes/claims.ts";
import { listRoutes } from "../../../../../../src/platform/sites/manager/routes/list-routes.ts";
import { RouteAssignments } from "../../../../../../src/platform/sites/manager/routes/route-assignments.ts";
import { routeWarnings } from "../../../../../../src/platform/sites/manager/routes/route-warnings.ts";
import { aCluster, aNode, aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

function specOf(name: string, stack: string, routes: string, replicas = 2) {
  const labels = { "skep.routes": routes, ...(stack && { [stackLabel]: stack }) };
  return aServiceSpec({ annotations: { name, labels }, replicated: { replicas } });
}

function viewOf(services: ServiceInput[], nodes: NodeInput[] = [], labels = {}) {
  const memory = createMemoryStore();
  memory.seed("cluster", aCluster({ spec: { annotations: { name: "default", labels } } }));
  memory.seed("service", ...services.map(aService));
  memory.seed("node", ...nodes.map(aNode));
  memory.seed("certificate", { id: "shop.test", served: { chain: "chain", key: "key" } });
  return memory.store.view();
}

const shop = { id: "shop", spec: specOf("shop_web", "shop", "shop.test:80") };
const nodeOf = (id: string, problems: string[] = [], labels = {}): NodeInput => ({
  id,
  spec: { annotations: { labels } },
  description: { hostname: id, features: ["routes"], proxy: { ports: [80], problems } },
});
const joining = { id: "joining", description: null };

describe("the claim to a host name", () => {
  const moving = {
    id: "blog",
    spec: specOf("blog_web", "blog", "new.test:80"),
    previousSpec: specOf("blog_web", "blog", "old.test:80"),
    updateStatus: { state: "UPDATING" },
  } as const;
  const view = viewOf([
    shop,
    moving,
    { id: "loose", spec: specOf("loose", "", "loose.test:80") },
    { id: "gone", spec: specOf("gone", "gone", "gone.test:80"), pendingDelete: true },
  ]);
  for (const [stack, routes, want] of [
    ["other", "SHOP.test/api:80", /belongs to the stack shop \(service shop_web\)/],
    ["", "shop.test/api:80", /belongs to the stack shop/],
    ["other", "loose.test/x:80", /belongs to the service loose/],
    ["other", "old.test:80", /wait until its update has ended/],
    ["", "loose.test:81", /leads to the service loose/],
    ["", "loose.test/x:80"],
    ["shop", "shop.test:80"],
    ["other", "gone.test:80;*.shop.test:80"],
  ] as const) {
    it(`${want ? "refuses" : "allows"} ${routes} in the stack "${stack}"`, () => {
      const check = () => checkRouteClaims(view, specOf("new", stack, routes), "new");
      if (want) assert.throws(check, want);
      else assert.doesNotThrow(check);
    });
  }
});

describe("port 80 beside the proxies", () => {
  const plain = { id: "plain", description: { hostname: "plain", features: ["routes"] } };
  for (const [publishMode, nodes, isRefused] of [
    ["INGRESS", [nodeOf("a"), plain], true],
    ["HOST", [nodeOf("a"), nodeOf("b")], true],
    ["HOST", [nodeOf("a"), plain], false],
  ] satisfies ["INGRESS" | "HOST", NodeInput[], boolean][]) {
    it(`is ${isRefused ? "refused" : "allowed"} as ${publishMode} beside node ${nodes[1]?.id}`, () => {
      const ports = [{ protocol: "TCP" as const, publishedPort: 80, targetPort: 80, publishMode }];
      const check = () =>
        checkRouteClaims(viewOf([shop], nodes), aServiceSpec({ endpoint: { ports } }), "new");
      if (isRefused) assert.throws(check, /port '80' is already in use for routes on a/);
      else assert.doesNotThrow(check);
    });
  }
});

describe("the order of a service with a route", () => {
  const mounts = [{ type: "VOLUME" as const, source: "data", target: "/data" }];
  const ports = [{ publishedPort: 81, publishMode: "HOST" as const }];
  for (const [what, replicas, more, want] of [
    ["one replica", 1, {}, "START_FIRST"],
    [
      "settings without an order",
      2,
      { update: { parallelism: 2, hasNoOrder: true } },
      "START_FIRST",
    ],
    ["replicas that take turns", 2, {}, "STOP_FIRST"],
    ["an order of its own", 1, { update: { parallelism: 1, order: "STOP_FIRST" } }, "STOP_FIRST"],
    ["a writable volume", 1, { task: { container: { mounts } } }, "STOP_FIRST"],
    ["a host port", 1, { endpoint: { ports } }, "STOP_FIRST"],
    ["its route removed", 1, { annotations: { name: "one" } }, "STOP_FIRST"],
  ] satisfies [string, number, ServiceSpecInput, string][]) {
    it(`is ${want} with ${what}, also in a rollback`, () => {
      const spec = aServiceSpec({ ...specOf("one", "", "one.test:80", replicas), ...more });
      assert.equal(updateConfigOf({ spec }).order, want);
      assert.equal(rollbackSettings(spec, null).order, want);
    });
  }

  it("is stop-first in a rollback to a writable volume, unless the user has named start-first", () => {
    const reader = specOf("one", "", "one.test:80", 1);
    const writer = aServiceSpec({ ...reader, task: { container: { mounts } } });
    assert.equal(rollbackSettings(reader, writer).order, "STOP_FIRST");
    const named = aServiceSpec({ ...reader, update: { order: "START_FIRST" } });
    assert.equal(rollbackSettings(named, writer).order, "START_FIRST");
  });
});

describe("the assignments for a proxy", () => {
  const nodes = [nodeOf("edge", [], { edge: "1" }), nodeOf("inner"), joining];
  const all = ["certificate", "route", "proxy"];
  for (const [name, services, selector, want] of [
    ["go to all nodes that have a description", [shop], "", { edge: all, inner: all, joining: [] }],
    ["go only to nodes with the label", [shop], "edge", { edge: all, inner: [], joining: [] }],
    [
      "go to no node whose label has another value",
      [shop],
      "edge=2",
      { edge: [], inner: [], joining: [] },
    ],
    ["go to no node without a route", [], "", { edge: [], inner: [], joining: [] }],
  ] as const) {
    it(name, () => {
      const view = viewOf([...services], nodes, { "skep.routes.nodes": selector });
      const index = new AssignmentIndex();
      index.load(view, [new RouteAssignments()]);
      const kindsFor = (id: string) =>
        new NodeAssignments(id)
          .collect({ view, index, held: new Set() })
          .flatMap(({ assignment }) => all.find((kind) => kind === assignment?.item) ?? []);
      assert.deepEqual(Object.fromEntries(Object.keys(want).map((id) => [id, kindsFor(id)])), want);
    });
  }
});

describe("what users are told of routes", () => {
  it("names the nodes with each problem", () => {
    const view = viewOf(
      [shop],
      [nodeOf("a", ["broken"]), nodeOf("b", ["broken"]), nodeOf("c"), joining],
    );
    assert.deepEqual(listRoutes(view, 0).warnings, ["routes on a, b: broken"]);
  });

  it("says which of two services gets a route", () => {
    const twin = { id: "twin", spec: specOf("shop_new", "shop", "shop.test:80") };
    const view = viewOf([shop, twin]);
    assert.match(routeWarnings(view, twin, null).join(), /shop_web has the route shop\.test too/);
    const problems = listRoutes(view, 0).routes.map(({ problem }) => problem);
    assert.deepEqual(problems, ["", "the older service shop_web has this route or its host"]);
  });

  it("warns of gRPC through an HAProxy before 3.0, also before that runs", () => {
    const nodes = Object.entries({ a: "2.6", b: "2.8", c: "3.0" }).map(([id, haproxyVersion]) => ({
      id,
      description: { hostname: id, features: ["routes"], haproxyVersion },
    }));
    const rpc = { id: "rpc", spec: specOf("rpc", "", "rpc.test:80,protocol=grpc") };
    assert.match(
      routeWarnings(viewOf([], nodes), rpc, null).join(),
      /gRPC to rpc\.test can run twice .* on a \(2\.6\), b \(2\.8\):/,
    );
    assert.deepEqual(routeWarnings(viewOf([], nodes.slice(2)), rpc, null), []);
    assert.deepEqual(routeWarnings(viewOf([], nodes), shop, null), []);
  });

  it("warns of a single replica that an update would stop first", () => {
    const byDefault = specOf("one", "", "one.test:80", 1);
    assert.deepEqual(routeWarnings(viewOf([]), { id: "one", spec: byDefault }, null), []);
    const single = { id: "one", spec: aServiceSpec({ ...byDefault, update: { parallelism: 1 } }) };
    assert.match(routeWarnings(viewOf([]), single, null).join(), /answer 503 meanwhile/);
    assert.deepEqual(routeWarnings(viewOf([]), single, single.spec), []);
  });
});
