import type { EndpointAssignment } from "../../../../../../src/gen/skep/EndpointAssignment.ts";
import type { RouteInput } from "../../../../../../src/gen/skep/Route.ts";
import type {
  RouteAssignment,
  RouteAssignmentInput,
} from "../../../../../../src/gen/skep/RouteAssignment.ts";
import {
  accessLogFormat,
  accessLogLine,
  accessLogRules,
} from "../../../../../../src/platform/sites/worker/proxy/plans/access-log.ts";
import { planCommands } from "../../../../../../src/platform/sites/worker/proxy/plans/commands.ts";
import {
  configFile,
  planFiles,
} from "../../../../../../src/platform/sites/worker/proxy/plans/config.ts";
import { planProxyConfig } from "../../../../../../src/platform/sites/worker/proxy/plans/desired-config.ts";
import { planProxyFirewall } from "../../../../../../src/platform/sites/worker/proxy/plans/firewall.ts";
import {
  initialRuntimeConfig,
  nextRuntimeConfig,
} from "../../../../../../src/platform/sites/worker/proxy/plans/runtime-config.ts";
import { unreachedServices } from "../../../../../../src/platform/sites/worker/proxy/plans/sites.ts";
import { messageCodec } from "../../../../../../src/rpc/load-proto.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

interface Given {
  readonly routes?: RouteInput[];
  readonly service?: RouteAssignmentInput;
  readonly task?: object;
  readonly port?: number;
  readonly headerBytesMax?: number;
}

const codec = messageCodec<RouteAssignmentInput, RouteAssignment>("RouteAssignment");
const task = partOf<EndpointAssignment>({
  id: "e",
  taskId: "t",
  serviceId: "s",
  address: "10.0.0.5/24",
  serving: true,
  routed: { ports: [80] },
});
const pages = [{ config: "page", html: "Sorry" }];

function wanted({ routes = [{}], service, port = 443, headerBytesMax = 0, ...given }: Given) {
  const input = {
    id: "s",
    routes: routes.map((route) => ({ host: "a.test", port: 80, ...route })),
    extras: { pages },
    ...service,
  };
  const set = {
    route: new Map([["s", codec.decode(codec.encode(input))]]),
    endpoint: new Map([["e", { ...task, ...given.task }]]),
    certificate: new Map([["a.test", { id: "a.test", chain: "chain", key: "key" }]]),
  };
  const plan = planProxyConfig(
    partOf(set),
    partOf({ proxyProtocolFrom: [], trustedProxies: [], acmeThumbprint: "", headerBytesMax }),
    [{ fd: 3, port }],
  );
  const content = initialRuntimeConfig(plan.sites, plan.certificates);
  return { ...plan, content, files: planFiles(plan.head, content, "socket") };
}

const logged = { service: { hasAccessLog: true } };
const allowed = ["10.0.0.0/8"];
const denying = { routes: [{ denied: { subnets: ["10.0.0.0/8"] } }] };
const http1 = { routes: [{ refusesHttp2: true }] };
const logParts = ["ring access", accessLogFormat, accessLogLine, ...accessLogRules];
const optional = [
  ...logParts,
  "guards.map",
  "peers rates",
  "status 429",
  "tune.bufsize",
  "Sorry",
  "compression algo",
  "dynamic-cookie-key",
];

table(
  "the configuration of a proxy",
  (given: Given) => {
    const text = wanted(given).files.get(configFile);
    return optional.filter((part) => text?.includes(part));
  },
  {
    "has no optional part for a plain route": [{}, []],
    "guards a route with allowed subnets": [{ routes: [{ allowed }] }, ["guards.map"]],
    "counts requests for a rate": [
      { routes: [{ rate: { requests: 5, seconds: 1 } }] },
      ["peers rates", "status 429"],
    ],
    "counts none for denied subnets": [denying, []],
    "has an access log": [logged, logParts],
    "has room for large headers": [{ headerBytesMax: 65_536 }, ["tune.bufsize"]],
    "has an error page": [{ routes: [{ errorPage: "page" }] }, ["Sorry"]],
    "compresses answers": [{ routes: [{ compresses: true }] }, ["compression algo"]],
    "has a cookie for a sticky route": [{ routes: [{ isSticky: true }] }, ["dynamic-cookie-key"]],
  },
);

const strips = (...paths: string[]) => ({
  routes: paths.map((path) => ({ path, stripsPrefix: true })),
});

table("the files of a proxy", ([name, given]: [string, Given]) => wanted(given).files.get(name), {
  "list denied subnets": [["denied.map", denying], /^a.test\|/],
  "list a certificate": [["certificates", {}], /\.pem a.test\n$/],
  "offer HTTP/2 with every HAProxy to clients of gRPC": [
    ["certificates", { routes: [{ isHttp2: true }] }],
    /\.pem \[alpn h2,http\/1.1\] a.test\n$/,
  ],
  "offer only HTTP/1.1 on request": [["certificates", http1], /\.pem \[alpn http\/1.1\] a.test\n$/],
  "list no certificate without port 443": [
    ["certificates", { ...http1, port: 80 }],
    "placeholder.pem !*\n",
  ],
  "have a shortcut for a plain host": [["https.map", {}], "a.test b0\na.test:443 b0\n"],
  "have no shortcut round a login": [["https.map", { routes: [{ login: "users" }] }], ""],
  "have no shortcut round an access log": [["https.map", logged], ""],
  "mark an open path of a guarded host": [
    ["guards.map", { routes: [{ allowed }, { path: "/open" }] }],
    /^a.test\/open\/ =$/m,
  ],
  "keep a guard before an open path in another case": [
    ["guards.map", { routes: [{ path: "/A", allowed }, { path: "/a" }] }],
    "a.test/a/ a.test/A\n",
  ],
  "keep a guard after such a path": [
    ["guards.map", { routes: [{ path: "/A" }, { path: "/a", allowed }] }],
    "a.test/a/ a.test/a\n",
  ],
  "have a stripped prefix with its depth": [["routes.map", strips("/a/b")], /:-:\/a\/b:2:-:/],
  "have the rules for prefixes in a fixed order": [
    [configFile, strips("/a/a", "/b", "/c/c/c")],
    /str 1 }\n.*str 2 }\n.*str 3 }\n/,
  ],
  "have the page of a maintenance": [
    [configFile, { service: { extras: { maintenance: [{ host: "a.test", page: "Soon" }] } } }],
    /Soon.*Retry-After/,
  ],
});

table(
  "a reload of the proxy",
  ([before, after]: [Given, Given]) => {
    const { sites, certificates } = wanted(after);
    return nextRuntimeConfig(wanted(before).content, sites, certificates) === undefined;
  },
  {
    "is needless without a change": [[{}, {}], false],
    "is needless for a new certificate": [[{ port: 80 }, http1], false],
    "turns HTTP/2 off": [[{}, http1], true],
    "adds an error page": [[{}, { routes: [{ errorPage: "page" }] }], true],
    "adds compression": [[{}, { routes: [{ compresses: true }] }], true],
  },
);

table(
  "the servers of a backend",
  (given: object) => wanted({ task: given }).sites.backends.get("s:80")?.servers.size,
  {
    "include a serving task": [{}, 1],
    "include no task that does not serve": [{ serving: false }, 0],
    "include no endpoint without routes": [{ routed: undefined }, 0],
    "include no task with another port": [{ routed: { ports: [81] } }, 0],
  },
);

table(
  "a service with a silent task",
  (serving: boolean) => [
    ...unreachedServices({
      endpoint: new Map([
        ["e", task],
        ["f", { ...task, id: "f", serving }],
      ]),
      silent: new Set(["e"]),
    }),
  ],
  {
    "is reached by another one": [true, []],
    "is not reached by one that does not serve": [false, ["s"]],
  },
);

const rejected = [/reject/, "drop"];

table(
  "the firewall of a proxy",
  (endpoint: EndpointAssignment) =>
    planProxyFirewall([endpoint], 99)
      .filter(({ name }) => name !== "sent")
      .map(({ rules }) => rules),
  {
    "lets it call a task, which cannot call it": [
      task,
      having([[/reject/], ["ip daddr . tcp dport { 10.0.0.5 . 80 } accept", ...rejected]]),
    ],
    "is open to another node in both directions": [
      partOf({ taskId: "", address: "10.0.0.2/24" }),
      having([
        [/saddr { 10.0.0.2 } accept$/, /reject/],
        [/daddr { 10.0.0.2 } accept$/, ...rejected],
      ]),
    ],
  },
);

table(
  "a new task of a route",
  (route: RouteInput) => {
    const [before, after] = [
      wanted({ routes: [route], task: { serving: false } }),
      wanted({ routes: [route] }),
    ];
    return planCommands(before.content, after.content).map(({ text }) => text);
  },
  {
    "is added and enabled in one line": [{}, having([/^add server [^;]*;enable server/])],
    "gets a cookie if the route is sticky": [
      { isSticky: true },
      having([/;enable dynamic-cookie/]),
    ],
  },
);

table(
  "the backends for two routes to one port",
  (route: RouteInput) => wanted({ routes: [{}, { path: "/b", ...route }] }).sites.backends.size,
  {
    "are one with the same options": [{}, 1],
    "are two if one has HTTP/2": [{ isHttp2: true }, 2],
    "are two if one is sticky": [{ isSticky: true }, 2],
  },
);
