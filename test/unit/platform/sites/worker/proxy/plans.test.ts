import assert from "node:assert/strict";
import { parseRoutes } from "../../../../../../src/api/syntax/routes/route-text.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { Assignment, AssignmentInput } from "../../../../../../src/gen/skep/Assignment.ts";
import {
  planCertificateCommands,
  planCommands,
} from "../../../../../../src/platform/sites/worker/proxy/plans/commands.ts";
import {
  initialRuntimeConfig,
  nextRuntimeConfig,
} from "../../../../../../src/platform/sites/worker/proxy/plans/runtime-config.ts";
import { planSites } from "../../../../../../src/platform/sites/worker/proxy/plans/sites.ts";
import { messageCodec } from "../../../../../../src/rpc/load-proto.ts";
import { portWaitOf } from "../../../../../../src/worker/executor/await-listening.ts";
import { table } from "../../../../../support/tables.ts";

const codec = messageCodec<AssignmentInput, Assignment>("Assignment");
const decoded = (input: AssignmentInput) => codec.decode(codec.encode(input));

/** One service with these routes, and serving tasks with these numbers. */
function sitesOf(label: string, tasks: readonly number[], weights = {}) {
  const route = must(
    decoded({ route: { id: "s", routes: parseRoutes(label), weights } }).route,
    "routes",
  );
  const endpoints = tasks.map((number) => {
    const endpoint = {
      taskId: `t${number}`,
      serviceId: "s",
      serving: true,
      routed: { ports: [80] },
    };
    const address = `10.0.${number >> 8}.${number & 255}/16`;
    return [
      address,
      must(decoded({ endpoint: { ...endpoint, address } }).endpoint, "a task"),
    ] as const;
  });
  return planSites({ route: new Map([["s", route]]), endpoint: new Map(endpoints) });
}

/** The commands for the last of the steps, or "reload". */
function commandsFor(first: ReturnType<typeof sitesOf>, ...steps: ReturnType<typeof sitesOf>[]) {
  let [content, lines] = [initialRuntimeConfig(first, new Map()), [] as string[]];
  for (const sites of steps) {
    const next = nextRuntimeConfig(content, sites, new Map());
    if (next === undefined) return "reload";
    [content, lines] = [next, planCommands(content, next).map(({ text }) => text)];
  }
  assert.ok(lines.every(({ length }) => length < 15_000));
  return lines.flatMap((line) => line.split(";"));
}

const range = (length: number) => Array.from({ length }, (_, index) => index + 1);

describe("the commands for HAProxy", () => {
  const one = sitesOf("a.test:80", [1]);
  const cases = [
    { name: "are none without a change", given: [one], want: [] },
    {
      name: "end the ejection of the last task before the others leave",
      given: [sitesOf("a.test:80", [1, 2]), one],
      want: ["disable health b0/t1:80", "set server b0/t1:80 health up", "disable server b0/t2:80"],
    },
    {
      name: "enable a new task before they disable the old one, and delete none",
      given: [sitesOf("a.test:80", [2])],
      want: [
        "add server b0/t2:80 10.0.0.2:80 weight 100 pool-max-conn -1 pool-purge-delay 250ms check inter 2000 fall 2 rise 2",
        "enable server b0/t2:80",
        "disable server b0/t1:80",
      ],
    },
    {
      name: "enable a task that returns, with its present weight",
      given: [sitesOf("a.test:80", []), sitesOf("a.test:80", [1], { t1: 0 })],
      want: ["set weight b0/t1:80 0", "enable server b0/t1:80"],
    },
    {
      name: "give a new protocol a spare backend",
      given: [sitesOf("a.test:80,protocol=grpc", [1])],
      want: [
        "add server b1/t1:80 10.0.0.1:80 weight 100 proto h2 pool-max-conn -1 pool-purge-delay 250ms check inter 2000 fall 2 rise 2",
        "enable server b1/t1:80",
        "add map checks.map b1 a.test",
        "set map routes.map a.test/ b1:redirect:-",
        "set map https.map a.test b1",
        "set map https.map a.test:443 b1",
        "del map checks.map b0",
        "disable server b0/t1:80",
      ],
    },
    {
      name: "add the allowed clients before their route, and remove a host before its route",
      given: [sitesOf("*.b.test/X:80,allow=10.0.0.0/7", [1])],
      want: [
        "add map allowed.map *.b.test/X|8|0A 1",
        "add map allowed.map *.b.test/X|8|0B 1",
        "add map guards.map *.b.test/x/ *.b.test/X",
        "add map keys.map *.b.test/X/ *.b.test/X",
        "set map checks.map b0 www.b.test",
        "add map routes.map *.b.test/X/ b0:redirect:*.b.test/X",
        "add map wildcards.map b.test *.b.test",
        "del map https.map a.test",
        "del map https.map a.test:443",
        "del map hosts.map a.test",
        "del map routes.map a.test/",
        "del map keys.map a.test/",
      ],
    },
    {
      name: "give way to a reload for a sticky backend",
      given: [sitesOf("a.test:80,sticky", [1])],
      want: "reload",
    },
    {
      name: "give way to a reload when the spare backends are used up",
      given: [
        sitesOf(
          range(34)
            .map((port) => `h${port}.test:${port}`)
            .join(";"),
          [],
        ),
      ],
      want: "reload",
    },
    {
      name: "give way to a reload when many tasks have left",
      given: [sitesOf("a.test:80", range(2001)), sitesOf("a.test:80", [])],
      want: "reload",
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => assert.deepEqual(commandsFor(one, ...given), want));
  }

  it("fit its buffer with 1,000 new routes", () => {
    const many = range(1000).map((number) => `h${number}.test:80`);
    assert.equal(
      commandsFor(sitesOf("h1.test:80", []), sitesOf(many.join(";"), [])).length,
      5 * 999 + 1,
    );
  });

  it("renew a certificate in place, without an empty line", () => {
    const having = (chain: string) => new Map([["a.test", { id: "a.test", chain, key: "K\r\n" }]]);
    const texts = planCertificateCommands(having("A"), having("B\n\nC\n")).map(({ text }) => text);
    assert.match(texts.join("|"), /^set ssl cert (\w+\.pem) <<\nB\nC\nK\n\|commit ssl cert \1$/);
    assert.deepEqual(planCertificateCommands(having("A"), having("A")), []);
  });
});

describe("the hosts whose requests go straight to a backend", () => {
  const [overHttp, overHttps] = [
    ["a.test", "a.test:80"],
    ["a.test", "a.test:443"],
  ];
  for (const [name, label, want] of [
    ["include a host with one route, but leave its redirect", "a.test:80", [[], overHttps]],
    [
      "include both schemes of a route that serves HTTP",
      "a.test:80,http=serve",
      [overHttp, overHttps],
    ],
    ["exclude a host with a path", "a.test:80;a.test/admin:81", [[], []]],
    ["exclude a host with allowed clients", "a.test:80,allow=10.0.0.0/8", [[], []]],
    ["exclude a wildcard", "*.a.test:80", [[], []]],
  ] as const) {
    it(name, () => {
      const { http, https } = initialRuntimeConfig(sitesOf(label, [1]), new Map()).maps;
      assert.deepEqual([[...http.keys()], [...https.keys()]], want);
    });
  }
});

describe("a routed task", () => {
  const line = (local: string, state = "0A") =>
    `   0: ${local} 00000000:0000 ${state} 00000000:00000000\n`;
  for (const [name, tables, want] of [
    ["serves if it listens on all addresses", line("00000000:1F40"), undefined],
    ["serves if it does so by IPv6", line(`${"0".repeat(32)}:1F40`), undefined],
    ["waits if it does not listen", line("00000000:1F40", "01"), /^closed-port: nothing listens/],
    ["ignores other ports on localhost", line("0100007F:0050"), /^closed-port/],
    ["names another port", line("00000000:0050"), /^wrong-port: nothing .* listens on 80\)/],
    ["waits if it listens on 127.0.0.1", line("0100007F:1F40"), /^wrong-port: .* on localhost/],
    ["waits if it listens on ::1", line(`${"0".repeat(24)}01000000:1F40`), /only on localhost/],
  ] as const) {
    it(name, () => {
      const wait = portWaitOf(tables, [8000]);
      assert.match(wait ? `${wait.kind}: ${wait.problem}` : "", want ?? /^$/);
    });
  }
});

table(
  "the routes of two services",
  (second: string) => {
    const routes = Object.entries({ a: "a.test:80", b: second }).map(
      ([id, label]) =>
        [id, must(decoded({ route: { id, routes: parseRoutes(label) } }).route, "routes")] as const,
    );
    return planSites({ route: new Map(routes), endpoint: new Map() }).routes.map(
      ({ backendKey }) => backendKey,
    );
  },
  {
    "are both served if they differ": ["b.test:80", ["a:80", "b:80"]],
    "are served by only one if they are the same": ["a.test:81", ["a:80"]],
  },
);
