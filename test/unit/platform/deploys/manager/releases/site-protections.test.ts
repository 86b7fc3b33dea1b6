import assert from "node:assert/strict";
import { routeName } from "../../../../../../src/api/syntax/routes/route-text.ts";
import { listRoutes } from "../../../../../../src/platform/sites/manager/routes/list-routes.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

const closed = "allow=10.0.0.1";

function routed(name: string, image: string, routes: string, after: Record<string, string> = {}) {
  const { annotations } = named(name);
  const labels = { ...annotations.labels, "skep.routes": routes };
  return step(name, image, { annotations: { ...annotations, labels } }, after);
}

describe("the protections of sites in a release", () => {
  let cluster: ReleaseCluster;
  let seen: Set<string>;
  const sites = () =>
    listRoutes(cluster.view, 0)
      .routes.flatMap(({ route, problem }) =>
        route && !problem
          ? `${routeName(route)} ${route.allowed.length > 0 ? "closed" : "open"}`
          : [],
      )
      .join(", ");
  const afterApi = { api: "service_healthy" };

  beforeEach(() => {
    cluster = new ReleaseCluster();
    const ingress = { annotations: { name: "ingress" }, ingress: true };
    cluster.memory.seed("network", { id: "n", spec: ingress });
    seen = new Set();
    cluster.memory.store.subscribe(() => seen.add(sites()));
  });

  it("cover a new path before the service with the shorter route is created", async () => {
    const services = [
      routed("api", "api:1", "a/b:80"),
      routed("web", "web:1", `a:80,${closed}`, afterApi),
    ];
    const { warnings } = await cluster.request({ services });
    await cluster.finish();
    assert.deepEqual([...seen].filter(Boolean), ["a/b closed", "a closed, a/b closed"]);
    assert.doesNotMatch(warnings.join(), /removed route/);
  });

  it("hold while a path moves to a service that is written later", async () => {
    await cluster.deploy({
      services: [routed("api", "api:1", `a:80;a/b:80,${closed}`), routed("web", "web:1", "")],
    });
    seen.clear();
    await cluster.deploy({
      services: [
        routed("api", "api:2", "a:80"),
        routed("web", "web:1", `a/b:80,${closed}`, afterApi),
      ],
    });
    assert.deepEqual([...seen], ["a open, a/b closed"]);
  });

  it("go with the undo of the release that has brought them", async () => {
    const api = routed("api", "api:1", "a/b:80");
    await cluster.deploy({ services: [api] });
    await cluster.deploy({ services: [api, routed("web", "web:bad", `a:80,${closed}`)] });
    assert.ok(seen.has("a closed, a/b closed"));
    assert.equal(sites(), "a/b open");
  });

  it("stay in a rollback, unless an answer names them", async () => {
    await cluster.deploy({ services: [routed("web", "web:1", "a:80")] });
    await cluster.deploy({ services: [routed("web", "web:2", `a:80,${closed};b:80`)] });
    const { warnings } = await cluster.request({ isRollback: true });
    await cluster.finish();
    assert.match(warnings.join(), /site a keeps its allow list/);
    assert.deepEqual([sites(), cluster.services], ["a closed", ["web web:1 [web:1]"]]);
    await cluster.deploy({ isRollback: true, rollbackTo: 1, answers: { names: ["allow:a"] } });
    assert.equal(sites(), "a open");
  });

  it("need an answer in a rollback that would change nothing else", async () => {
    await cluster.deploy({ services: [routed("web", "web:1", "a:80")] });
    await cluster.deploy({ services: [routed("web", "web:1", `a:80,${closed}`)] });
    await assert.rejects(cluster.request({ isRollback: true }), /allow:a/);
    assert.equal(sites(), "a closed");
  });
});
