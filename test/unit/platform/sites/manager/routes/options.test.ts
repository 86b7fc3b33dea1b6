import assert from "node:assert/strict";
import { readLogins } from "../../../../../../src/api/syntax/routes/route-files.ts";
import { parseRoutes } from "../../../../../../src/api/syntax/routes/route-text.ts";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import { listRoutes } from "../../../../../../src/platform/sites/manager/routes/list-routes.ts";
import { routeAssignment } from "../../../../../../src/platform/sites/manager/routes/route-extras.ts";
import { currentSites } from "../../../../../../src/platform/sites/manager/routes/route-items.ts";
import { redirectLoops } from "../../../../../../src/platform/sites/model/redirect-loops.ts";
import { withExtras } from "../../../../../../src/platform/sites/worker/proxy/plans/route-options.ts";
import { Deployer } from "../../../../../../src/rest/access/stack/deployer.ts";
import { stackWrites } from "../../../../../../src/rest/access/stack/stack-writes.ts";
import { CertificateLeader } from "../../../../../support/certificates/certificate-leader.ts";
import { aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";

describe("redirects", () => {
  const rows = [
    { given: "a.test,redirect=b.test;b.test,redirect=c.test", want: 0 },
    { given: "a.test,redirect=b.test;b.test,redirect=a.test", want: 2 },
    { given: "*.a.test,redirect=www.a.test", want: 1 },
    { given: "*.a.test,redirect=www.a.test;www.a.test:80", want: 0 },
    { given: "a.test,redirect=b.test;b.test:80;b.test/x/y,redirect=a.test", want: 1 },
    { given: "a.test,redirect=b.test;b.test:80;b.test/x,strip,redirect=a.test", want: 0 },
  ];
  for (const { given, want } of rows) {
    it(`${given} has ${want} that never end`, () =>
      assert.equal(redirectLoops(parseRoutes(given)).size, want));
  }
});

describe("the secret of a login", () => {
  it("is read as editors save it", () => {
    for (const encoding of ["utf8", "utf16le"] as const) {
      const data = Buffer.from("\ufeffa:x:y \r\n\r\n# b\r\nb@c:$ü 1", encoding);
      assert.deepEqual(readLogins(data, "s"), ["a:x:y", "b@c:$ü 1"]);
    }
  });

  it("is refused without being shown", () => {
    for (const text of [
      "\n",
      "hidden",
      "hidden:",
      "a b:hidden",
      "a:$apr1$hidden",
      "a:$2y$hidden",
      "a:hidden\n".repeat(101),
    ]) {
      assert.throws(() => readLogins(Buffer.from(text), "s"), /^(?!.*hidden).*a login takes/);
    }
  });
});

describe("the leader with options of routes", () => {
  let leader: CertificateLeader;
  const specOf = (routes: string) =>
    aServiceSpec({
      annotations: { name: "shop_web", labels: { "skep.routes": routes, [stackLabel]: "shop" } },
    });
  const as = (...rights: string[]) => ({
    ...leader.control,
    ...stackWrites(
      leader.control,
      new Deployer("ci", new Set(["deploy=shop", "route=*", ...rights]), []),
    ),
  });
  const inMaintenance = () =>
    listRoutes(leader.memory.store.view(), 0).routes.filter((route) => route.isInMaintenance)
      .length;

  beforeEach(async () => {
    leader = new CertificateLeader();
    await leader.stop();
    leader.memory.seed("network", {
      id: "n",
      spec: { annotations: { name: "ingress" }, ingress: true },
    });
    const spec = { annotations: { name: "bank" }, data: Buffer.from("a:b") };
    await leader.control.createSecret({ spec });
    await leader.control.createConfig({ spec });
  });

  it("lets a deployer name only the files that it may use", async () => {
    const spec = specOf("a.test:80,login=BANK,error-page=bank");
    await assert.rejects(as().createService({ spec }), /"secret=bank"/);
    await assert.rejects(as("secret=bank").createService({ spec }), /"config=bank"/);
    await as("secret=bank", "config=bank").createService({ spec });
  });

  it("keeps maintenance to the stack that has the host", async () => {
    leader.route("a.test", "shop");
    leader.route("b.test", "bank");
    await assert.rejects(
      as().setMaintenance({ hosts: ["a.test", "B.test"], isOn: true }),
      /"admin"/,
    );
    await as().setMaintenance({ hosts: ["A.test"], isOn: true });
    assert.equal(inMaintenance(), 1);
    await leader.unroute("a.test");
    leader.route("a.test", "bank");
    assert.equal(inMaintenance(), 0);
  });

  it("refuses wrong requests for maintenance", async () => {
    leader.route("a.test");
    const turnOn = (given: object) =>
      leader.control.setMaintenance({ hosts: ["a.test"], isOn: true, ...given });
    await assert.rejects(
      turnOn({ hosts: ["a.test", "a.test/x"] }),
      /no route has the host "a.test\/x"/,
    );
    await assert.rejects(turnOn({ allowed: ["10.0.0.1 } || TRUE"] }), /--allow .*give an address/);
    await assert.rejects(turnOn({ page: "ü".repeat(8000) }), /at most 14 KiB/);
    assert.equal(inMaintenance(), 0);
  });

  it("sends a route with deny with its own allowlist", () => {
    const service = aService({ spec: specOf("a.test:80,allow=10.0.0.0/8,deny=10.0.0.1") });
    leader.memory.seed("service", service);
    const view = leader.memory.store.view();
    const route = must(routeAssignment(view, service, currentSites(view))?.routes[0], "the route");
    assert.deepEqual([route.allowed, route.mask], [["10.0.0.0/8"], undefined]);
  });

  it("admits nobody if the secret of a login is missing, and says so", () => {
    const service = aService({ spec: specOf("a.test:80,login=gone") });
    leader.memory.seed("service", service);
    const view = leader.memory.store.view();
    const item = must(routeAssignment(view, service, currentSites(view)), "the routes");
    assert.deepEqual(
      item.routes.map((route) => withExtras(route, item).login?.users),
      [{}],
    );
    assert.match(
      listRoutes(view, 0).routes[0]?.problem ?? "",
      /login=gone: there is no such secret/,
    );
  });
});
