import { parseRoutes } from "../../../../../src/api/syntax/routes/route-text.ts";
import { siteFindings } from "../../../../../src/platform/guard/manager/site-findings.ts";
import { table } from "../../../../support/tables.ts";

const service =
  (name: string) =>
  (label: string, wantsTasks = true) => ({
    name,
    stack: "shop",
    routes: parseRoutes(label),
    inherits: true,
    removed: [],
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
      [[web("a:80")], [web("a:80", false)], { maintenance: [{ host: "a", stack: "shop" }] }],
      "",
    ],
    "none for a route that was not in force": [
      [[web("a:80"), api("a:80,login=x")], [web("a:80")]],
      "",
    ],
  },
);

table(
  "the protections that sites lose",
  ([before, after, isRollback]: [string, string, boolean?]) =>
    siteFindings([web(before)], [web(after)], { isRollback })
      .flatMap(({ kind, name }) => (kind === "access" ? name : []))
      .join(),
  {
    "each under its name": [
      ["a:80,login=x,allow=10.0.0.0/8,deny=10.0.0.1", "a:80"],
      "login:a,allow:a,deny:a",
    ],
    "not a rate limit": [["a:80,rate=5/s", "a:80,sticky"], ""],
    "not a part of a list": [["a:80,deny=10.0.0.1,deny=10.0.0.2", "a:80,deny=10.0.0.3"], ""],
    "not for other values": [["a:80,login=x,allow=10.0.0.1", "a:80,login=y,allow=10.0.0.2"], ""],
    "not one that is turned off": [["a:80,login=x;a/b:80", "a:80,login=off;a/b:80"], ""],
    "also that in a rollback": [["a:80,login=x", "a:80,login=off", true], "login:a"],
    "an inherited one": [["a:80,login=x;a/b:80", "a:80;a/b:80"], "login:a,login:a"],
    "not one that is inherited instead": [
      ["a:80,login=x;a/b:80,login=x", "a:80,login=x;a/b:80"],
      "",
    ],
    "not for a new path": [["a:80,login=x", "a:80,login=x;a/b:80;a/c:80,login=off"], ""],
    "one below an earlier off": [
      ["a:80,login=off;a/b:80,login=x", "a:80,login=off;a/b:80"],
      "login:a/b",
    ],
    "not a replaced deny list that is turned off": [
      ["a:80,deny=off,deny=10.0.0.1", "a:80,deny=off"],
      "",
    ],
    "that of a wildcard": [["*.a:80,login=x", "*.a:80,login=x;w.a:80"], "login:w.a"],
    "that of a wildcard's path": [
      ["*.a:80;*.a/b:80,login=x", "*.a:80;*.a/b:80,login=x;w.a:80"],
      "login:w.a/b",
    ],
    "that of a path, if the port changes too": [["a:80;a/b:80,login=x", "a:81"], "login:a/b"],
    "not that of a path to another server": [["a:80;a/b:81,login=x", "a:80"], ""],
  },
);
