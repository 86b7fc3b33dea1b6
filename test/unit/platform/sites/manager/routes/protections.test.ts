import assert from "node:assert/strict";
import { routeName, routeOptions } from "../../../../../../src/api/syntax/routes/route-text.ts";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { UpdateServiceRequestInput } from "../../../../../../src/gen/skep/UpdateServiceRequest.ts";
import { withRevertedSpec } from "../../../../../../src/manager/orchestrator/revisions/replace-spec.ts";
import { updateState } from "../../../../../../src/model/reasons.ts";
import { siteProblems } from "../../../../../../src/platform/problems/manager/detection/site-problems.ts";
import { listRoutes } from "../../../../../../src/platform/sites/manager/routes/list-routes.ts";
import { RouteAssignments } from "../../../../../../src/platform/sites/manager/routes/route-assignments.ts";
import { CertificateLeader } from "../../../../../support/certificates/certificate-leader.ts";
import { aNode, aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";

describe("the protections of sites", () => {
  let leader: CertificateLeader;
  const view = () => leader.memory.store.view();
  const serviceNamed = (name: string) => must(view().byName("service", name), name);
  const specOf = (name: string, routes: string, labels = {}) =>
    aServiceSpec({
      annotations: { name, labels: { "skep.routes": routes, [stackLabel]: "shop", ...labels } },
    });
  async function create(name: string, routes: string, labels = {}): Promise<string> {
    await leader.memory.clock.advance(1_000); // The older service wins a conflict.
    const { warnings } = await leader.control.createService({ spec: specOf(name, routes, labels) });
    return warnings.join("\n");
  }
  async function write(name: string, request: UpdateServiceRequestInput): Promise<string> {
    const { id: serviceId, meta } = serviceNamed(name);
    const version = meta?.version ?? null;
    const { warnings } = await leader.control.updateService({ serviceId, version, ...request });
    return warnings.join("\n");
  }
  const update = (name: string, routes: string, request: UpdateServiceRequestInput = {}) =>
    write(name, { spec: specOf(name, routes), ...request });
  const remove = (ref: string) => leader.control.removeService({ ref });
  const served = () =>
    listRoutes(view(), 0)
      .routes.flatMap(({ route, serviceName, problem }) =>
        route && !problem
          ? [[routeName(route), serviceName, ...routeOptions(route)].join(" ")]
          : [],
      )
      .join("; ");
  const openPaths = () =>
    siteProblems(view(), 0).flatMap(({ kind, text }) => (kind === "open-path" ? text : []));
  const seed = (name: string, routes: string) =>
    leader.memory.seed("service", aService({ id: name, spec: specOf(name, routes) }));
  const undo = (name: string) =>
    leader.memory.store.update((tx) => {
      const status = { ...updateState("ROLLBACK_STARTED"), startedAt: null, completedAt: null };
      tx.update("service", must(withRevertedSpec(serviceNamed(name), status, 0), "the undo"));
    });
  const accepting = (...names: string[]) => ({ answers: { names } });
  const inDockerDeploy = { dockerDeploy: { serviceIds: [] } };

  beforeEach(async () => {
    leader = new CertificateLeader();
    await leader.stop();
    const ingress = { annotations: { name: "ingress" }, ingress: true };
    leader.memory.seed("network", { id: "n", spec: ingress });
    for (const name of ["x", "y"])
      await leader.control.createSecret({
        spec: { annotations: { name }, data: Buffer.from("a:b") },
      });
  });

  it("pass to longer paths, up to an off", async () => {
    await create("web", "a:80,login=x,allow=10.0.0.0/8,deny=10.0.0.1,rate=5/s;ab:80");
    await create(
      "api",
      "a/b:80,deny=10.0.0.2;a/b/c:80,login=y,deny=off;a/h:80,login=off,allow=off",
    );
    assert.deepEqual(served().split("; ").slice(1), [
      "a/b api allow=10.0.0.0/8 deny=10.0.0.1/32 deny=10.0.0.2/32 login=x",
      "a/b/c api deny=off allow=10.0.0.0/8 login=y",
      "a/h api login=off allow=off deny=10.0.0.1/32",
      "ab web",
    ]);
    assert.equal(listRoutes(view(), 0).routes[1]?.inherited, "login from a, allow from a");
  });

  it("reach the proxies when only another service changes", async () => {
    await create("web", "a:80");
    await create("api", "a/b:80");
    const assignments = new RouteAssignments();
    assignments.reset(view());
    const previous = serviceNamed("web");
    assert.match(await update("web", "a:80,login=x"), /a\/b now inherits the login of a/);
    assignments.apply(
      { kind: "update", table: "service", object: serviceNamed("web"), previous },
      view(),
    );
    const item = assignments.itemOf(`route/${serviceNamed("api").id}`, "", view())?.route;
    assert.deepEqual([item?.routes[0]?.login, item?.extras?.logins[0]?.secret], ["x", "x"]);
  });

  it("do not pass to another stack, which cannot get a path of the host", async () => {
    await create("web", "a:80,login=x;*.b:80,login=x");
    const other = { [stackLabel]: "other" };
    await assert.rejects(create("api", "a/b:80,login=off", other), /belongs to the stack shop/);
    await create("api", "w.b:80", other);
    assert.match(served(), /w.b api$/);
  });

  it("say which paths an off opens", async () => {
    await create("web", "a:80,login=x");
    await create("api", "a/b:80");
    assert.match(await update("web", "a:80,login=off"), /a\/b inherits login=off from a/);
    assert.equal(served(), "a web login=off; a/b api");
  });

  it("outlast the shorter route, with their secret, until a route says otherwise", async () => {
    await create("web", "a:80,login=x");
    await create("api", "a/b:80");
    await remove("web");
    await update("api", "a/b:81");
    assert.equal(served(), "a/b api login=x");
    await assert.rejects(leader.control.removeSecret({ ref: "x" }), /in use/);
    await assert.rejects(create("web", "a:80"), /login:a\/b/);
    await create("web", "a:80,login=y");
    assert.equal(served(), "a web login=y; a/b api login=y");
    await remove("web");
    await update("api", "a/b:81,login=off");
    assert.equal(served(), "a/b api login=off");
  });

  it("stay if a removal lets another service take the route over", async () => {
    await create("web", "a:80,login=x");
    await create("next", "a:80");
    await assert.rejects(update("web", "b:80"), /login:a/);
    await remove("web");
    await update("next", "a:81");
    assert.equal(served(), "a next login=x");
    await update("next", "a:81,login=off");
    assert.equal(served(), "a next login=off");
  });

  it("stay while a stack deploy moves a path between services", async () => {
    await create("web", "a:80;a/b:80,login=x");
    await create("api", "c:80");
    await assert.rejects(update("web", "a:80"), /login:a\/b/);
    assert.match(await update("web", "a:80", inDockerDeploy), /a\/b keeps the login/);
    await update("web", "a:80,sticky");
    assert.equal(served(), "a web sticky; a/b web login=x; c api");
    await assert.rejects(update("api", "a/b:80", inDockerDeploy), /login:a\/b/);
    await update("api", "a/b:80,login=x", inDockerDeploy);
    assert.equal(served(), "a web sticky; a/b api login=x");
    await remove("api");
    assert.equal(served(), "a web sticky");
  });

  it("go if a stack deploy has the answer", async () => {
    await create("web", "a:80;a/b:80,login=x");
    await write("web", {
      spec: specOf("web", "a:80", { "skep.accept": "login:a/b" }),
      ...inDockerDeploy,
    });
    assert.equal(served(), "a web");
  });

  it("leave a path of an earlier release open until a write of its service lasts", async () => {
    seed("web", "a:80,login=x");
    seed("api", "a/b:80");
    assert.match(await update("web", "a:81,login=x"), /a\/b lacks the login of a until/);
    assert.match(`${openPaths()}`, /run "skep service update api"/);
    assert.match(await update("api", "a/b:81"), /a\/b now inherits .* login=off/);
    assert.deepEqual([served(), openPaths()], ["a web login=x; a/b api login=x", []]);
    await undo("api");
    assert.equal(served(), "a web login=x; a/b api");
    await update("api", "a/b:80");
    await update("api", "a/b:82");
    await undo("api");
    assert.equal(served(), "a web login=x; a/b api login=x");
  });

  it("keep a secret with the name off that an earlier release has stored", async () => {
    await leader.control.createSecret({
      spec: { annotations: { name: "off" }, data: Buffer.from("a:b") },
    });
    seed("web", "a:80,login=off");
    assert.equal(listRoutes(view(), 0).routes[0]?.route?.login, "off");
    await assert.rejects(update("web", "a:81,login=off"), /login:a/);
  });

  it("are not inherited while a manager could not keep that up", async () => {
    const description = { hostname: "old", features: [] };
    leader.memory.seed("node", aNode({ role: "MANAGER", description }));
    seed("web", "a:80,login=x");
    seed("api", "a/b:80");
    await update("api", "a/b:81");
    assert.equal(served(), "a web login=x; a/b api");
    await assert.rejects(update("api", "a/b:81,login=off"), /upgrade old/);
    await assert.rejects(create("new", "a/c:80"), /login:a\/c/);
  });

  it("stay in a rollback, unless an answer names them", async () => {
    await create("web", "a:80,login=off");
    await update("web", "a:81,login=x,deny=10.0.0.1;a/b:81,allow=10.0.0.2");
    const warnings = await write("web", { rollback: true, rollbackTo: 1, ...accepting("deny:*") });
    assert.match(warnings, /site a keeps its login.*\nsite a\/b keeps its allow list/);
    assert.equal(served(), "a web login=x; a/b web allow=10.0.0.2/32 login=x");
  });

  it("stay in a rollback that changes nothing else, whose advice works", async () => {
    await create("web", "a:80");
    await update("web", "a:80,login=x");
    assert.match(await write("web", { rollback: true }), /login=off\nnothing else of service web/);
    assert.equal(served(), "a web login=x");
    await write("web", { rollback: true, ...accepting("login:a") });
    assert.equal(served(), "a web");
  });
});
