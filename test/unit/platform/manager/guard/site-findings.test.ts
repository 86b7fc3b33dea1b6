import { parseRoute, parseRoutes } from "../../../../../src/api/syntax/routes/route-text.ts";
import { lostRestrictions } from "../../../../../src/platform/manager/guard/lost-restrictions.ts";
import { siteFindings } from "../../../../../src/platform/manager/guard/site-findings.ts";
import { table } from "../../../../support/tables.ts";

const service =
  (name: string) =>
  (label: string, wantsTasks = true) => ({
    name,
    stack: "shop",
    routes: parseRoutes(label),
    wantsTasks,
  });
const [web, api] = [service("web"), service("api")];

table(
  "the findings about sites",
  (given: Parameters<typeof siteFindings>) =>
    siteFindings(...given)
      .map(({ text }) => text)
      .join("\n"),
  {
    "none for a new route or port": [[[web("a:80")], [web("a:81;b:80")]], ""],
    "none for a route that moves": [[[web("a:80,login=x")], [api("a:80,login=x")]], ""],
    "a login that does not move along": [
      [[web("a:80,login=x")], [api("a:80")]],
      "site a loses the protection of login=x",
    ],
    "one for each route of a service": [
      [[web("a:80;b:80")], []],
      "site a loses the route to service web\nsite b loses the route to service web",
    ],
    "a path that falls to another service": [
      [[web("a:80"), api("a/api:80")], [web("a:80")]],
      /a.api loses the route/,
    ],
    "none if a wider route has the same server": [
      [[web("a.test/x/y:80")], [web("*.test/x:80")]],
      "",
    ],
    "a protected path that falls to an open one": [
      [[web("a:80;a/admin:80,login=x")], [web("a:80")]],
      "site a/admin loses the protection of login=x",
    ],
    "none for a site that becomes a redirect": [
      [[web("a:80,login=x")], [web("a,redirect=b.test", false)]],
      "",
    ],
    "the last task": [
      [[web("a:80")], [web("a:80", false)]],
      /a loses the last task of service web/,
    ],
    "none if it had no task": [[[web("a:80", false)], [web("a:81", false)]], ""],
    "none in maintenance": [
      [[web("a:80")], [web("a:80", false)], [{ host: "a", stack: "shop" }]],
      "",
    ],
    "none for a route that was not in force": [
      [[web("a:80"), api("a:80,login=x")], [web("a:80")]],
      "",
    ],
  },
);

table(
  "the restrictions that a route loses",
  ([before, after]: [string, string]) =>
    lostRestrictions(parseRoute(`a:80,${before}`), parseRoute(`a:80,${after}`)).join(),
  {
    "login and allow": [
      ["login=staff,allow=10.0.0.0/8,sticky", "sticky"],
      "allow=10.0.0.0/8,login=staff",
    ],
    "the whole deny list": [["deny=192.0.2.1,sticky", "sticky"], "deny=192.0.2.1/32"],
    "those that a new deny replaces": [
      ["deny=192.0.2.1,rate=5/s", "deny=192.0.2.2"],
      "deny=192.0.2.1/32,rate=5/s",
    ],
    "none for a further deny": [["deny=192.0.2.1", "deny=192.0.2.1,deny=192.0.2.2"], ""],
    "none for a wider deny": [["deny=192.0.2.1", "deny=192.0.2.0/24"], ""],
    "none for lifted limits": [["deny=192.0.2.1,deny=192.0.2.2,rate=5/s", "deny=192.0.2.2"], ""],
    "none for other values": [
      ["login=a,allow=10.0.0.1,rate=5/s", "login=b,allow=10.0.0.2,rate=9/s"],
      "",
    ],
  },
);
