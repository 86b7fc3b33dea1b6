import assert from "node:assert/strict";
import {
  parseRoute,
  parseRoutes,
  routeOptions,
} from "../../../src/api/syntax/routes/route-text.ts";
import type { ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import { isTaskDirty } from "../../../src/manager/orchestrator/dirty.ts";
import {
  checkRoutes,
  previousPortsOf,
  routesOf,
} from "../../../src/model/routes/service-routes.ts";
import { withRoutes, withUpdatedRoutes } from "../../../src/project/values/route-flags.ts";
import { Deployer } from "../../../src/rest/access/stack/deployer.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../support/fakes/builders.ts";
import { table } from "../../support/tables.ts";

const annotations = (label: string) => ({ name: "web", labels: { "skep.routes": label } });
const specOf = (label: string, more: ServiceSpecInput = {}) =>
  aServiceSpec({ annotations: annotations(label), ...more });

describe("the text of a route", () => {
  for (const [given, want] of [
    ["Shop.Example.com:8000", "shop.example.com  8000"],
    ["*.example.com/Api/v1/:80", "*.example.com /Api/v1 80"],
    ["localhost/:1,protocol=grpc,sticky,http=serve", "localhost  1 protocol=h2c sticky http=serve"],
    ["a.test:80,allow=10.1.2.3/8,allow=::1", "a.test  80 allow=10.0.0.0/8 allow=::1/128"],
    ["a.test:80,compress,rate=5/min,deny=::1", "a.test  80 deny=::1/128 rate=5/m compress"],
  ] as const) {
    it(`may be ${given}`, () => {
      const route = parseRoute(given);
      assert.equal([route.host, route.path, route.port, ...routeOptions(route)].join(" "), want);
    });
  }

  const refused = {
    "HOST\\[/PATH\\]:PORT": [
      "",
      "a.test",
      "https://a.test",
      "a.test:80/x",
      "a.test:80\n",
      "a.test:80;b.test:80",
    ],
    "the host must be": [
      ...["a b.test", "a\n.test", "a.test.", "a..test", "-a.test", "*", "a.*.test", "10.0.0.1"],
      ...["a#.test", "%[src]", "a}", "é.test", `${"a".repeat(64)}.test`, `${"a.".repeat(127)}test`],
    ].map((host) => `${host}:80`),
    "the path must be": [
      "/a b",
      "/a;b",
      "//",
      "/a/../b",
      "/.",
      "/%41",
      "/a\\",
      `/${"a".repeat(255)}`,
    ].map((path) => `a.test${path}:80`),
    "from 1 to 65535": ["a.test:0", "a.test:65536"],
    "the options are": ["a.test:80,", "a.test:80,stiky", "a.test:80,protocol=h3"],
    "redirects to itself": ["a.test,redirect=A.test", "a.test/x:80,redirect=a.test"],
    "reaches no task": ["a.test,redirect=b.test,sticky", "a.test,redirect=b.test,compress"],
    "strip needs a path": ["a.test/:80,strip"],
    "need HTTP/2": ["a.test:80,http2=off,protocol=grpc"],
    "redirect takes": ["https://b.test", "*.test", "b.test,redirect=c.test"].map(
      (one) => `a.test,redirect=${one}`,
    ),
    "(redirect|login|hsts|error-page) takes": ["redirect", "login", "hsts", "error-page"].flatMap(
      (name) =>
        [
          "",
          "%[src]",
          "a if TRUE",
          "a\nb",
          "a:b",
          "a;b",
          "a#",
          '"$HOME"',
          "a\\",
          "9".repeat(300),
        ].map((value) => `a.test:80,${name}=${value}`),
    ),
    "deny takes": ["", "=", "=a.test", "=1.1.1.1 }", "=::ffff:1.2.3.4", "=::ffff:102:304"].map(
      (rest) => `a.test:80,deny${rest}`,
    ),
    "deny at most 100": [`a.test:80${",deny=::1".repeat(101)}`],
    "rate takes": ["", "=5", "=0/s", "=1.5/s", "=5/d", "=1000001/h", "=1/s,rate=9/m"].map(
      (rest) => `a.test:80,rate${rest}`,
    ),
    "allow takes": ["a.test:80,allow=", "a.test:80,allow=10.0.0.0/33", "a.test:80,allow=1.1.1.1 }"],
  };
  for (const [want, texts] of Object.entries(refused)) {
    it(`is refused on one line with "${want}"`, () => {
      for (const text of texts) {
        assert.throws(
          () => parseRoute(text),
          { message: new RegExp(`^route ".*": .*${want}.*$`) },
          text,
        );
      }
    });
  }

  it("stands once in a label, with 1,000 at most", () => {
    assert.equal(parseRoutes(" a.test:80 ;\n b.test:80;").length, 2);
    assert.throws(() => parseRoutes("a.test:80;A.test/:81"), /a\.test is given twice/);
    assert.throws(() => parseRoutes("a.test:80;".repeat(1001)), /at most 1000 routes/);
  });

  it("is replaced and removed by its host and path", () => {
    const labels = { "skep.routes": "a.test:80;a.test/x:80,sticky" };
    assert.deepEqual(withRoutes(labels, "", ["A.test/x/:81"]), {
      "skep.routes": "a.test:80;A.test/x/:81",
    });
    assert.deepEqual(withRoutes(labels, "", [], ["a.test/x", "a.test:80"]), {});
  });
});

table(
  "--route-add",
  ([before, added, removed]: [string, string, string[]?]) =>
    withUpdatedRoutes({ "skep.routes": `a:80,${before}` }, [`a:81,${added}`], removed)[
      "skep.routes"
    ],
  {
    "keeps only the protections": [
      ["sticky,login=x,allow=10.0.0.1,deny=10.0.0.2,rate=5/s", "hsts"],
      "a:81,hsts,login=x,allow=10.0.0.1,deny=10.0.0.2,rate=5/s",
    ],
    "keeps an off": [["login=off", "hsts"], "a:81,hsts,login=off"],
    "turns off by name": [["login=x,rate=5/s", "login=off"], "a:81,login=off,rate=5/s"],
    "replaces an allow list": [["allow=10.0.0.0/8", "allow=10.0.0.1"], "a:81,allow=10.0.0.1"],
    "extends a deny list": [
      ["deny=10.0.0.1,deny=10.0.0.2/32", "deny=10.0.0.2,deny=10.0.0.3"],
      "a:81,deny=10.0.0.1,deny=10.0.0.2,deny=10.0.0.3",
    ],
    "starts a new one after off": [
      ["deny=10.0.0.1", "deny=off,deny=10.0.0.2"],
      "a:81,deny=off,deny=10.0.0.2",
    ],
    "keeps nothing of a removed route": [["login=x", "hsts", ["a"]], "a:81,hsts"],
  },
);

describe("the routes of a service", () => {
  it("are refused for jobs and on the host's network", () => {
    assert.throws(
      () => checkRoutes(specOf("a.test:80", { replicated: null, globalJob: {} })),
      /a job/,
    );
    const task = aTaskSpec({ networks: [{ target: "host" }] });
    assert.throws(() => checkRoutes(specOf("a.test:80", { task })), /host's network/);
  });

  for (const [before, after, isReplaced, formerPorts] of [
    ["", "a.test:80", true, {}],
    ["a.test:80", "a.test:80,sticky;b.test:80", false, {}],
    ["a.test:80;b.test:81", "a.test:80", false, {}],
    ["a.test:80;b.test:81", "a.test:90;b.test:81", true, { 90: 80 }],
    ["a.test:80", "b.test:90", true, {}],
    ["a.test:80;b.test:81", "a.test:90;b.test:90", true, {}],
  ] as const) {
    it(`${isReplaced ? "replace" : "keep"} the tasks on the way from "${before}" to "${after}"`, () => {
      const service = aService({ spec: specOf(after), specVersion: { index: 9 } });
      const task = aTask({
        spec: service.spec?.task ?? null,
        serviceAnnotations: annotations(before),
      });
      assert.equal(isTaskDirty(service, task, new Map()), isReplaced);
      assert.deepEqual(
        previousPortsOf(routesOf(annotations(after).labels), specOf(before)),
        formerPorts,
      );
    });
  }

  it("may have the hosts that the deployer's rights name, and those below their wildcards", () => {
    const deployer = new Deployer("ci", new Set(["route=shop.test", "route=*.eu.test"]), []);
    const hosts = [
      "shop.test",
      "a.shop.test",
      "*.test",
      "eu.test",
      "a.b.eu.test",
      "*.eu.test",
      "neu.test",
    ];
    assert.deepEqual(
      hosts.filter((host) => deployer.mayRoute(host)),
      ["shop.test", "a.b.eu.test", "*.eu.test"],
    );
  });
});
