import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import { byText } from "../../../../../base/lists.ts";
import type { Route } from "../../../../../gen/skep/Route.ts";
import type { RouteAssignment } from "../../../../../gen/skep/RouteAssignment.ts";
import type { RouteLogin } from "../../../../../gen/skep/RouteLogin.ts";
import { limitRules, limitsOf } from "./client-limits.ts";
import { defaultMaintenancePage, keyOfText, pageResponse } from "./pages.ts";

/** A route, together with the login and pages from its service's assignment. */
export interface RouteWithExtras {
  readonly route: Route;
  readonly login?: Pick<RouteLogin, "salt" | "users">;
  readonly errorPage?: { readonly key: string; readonly html: string };
  readonly maintenance?: {
    readonly key: string;
    readonly html: string;
    readonly allowed: readonly string[];
  };
}

/**
 * The fields of a routes.map value, from the fifth on. Storing options there updates them atomically with the route.
 */
const fields = {
  salt: ({ login }) => login?.salt,
  maintenance: ({ maintenance }) => maintenance?.key,
  prefix: ({ route }) => route.stripsPrefix && route.path,
  depth: ({ route }) => route.stripsPrefix && `${route.path.split("/").length - 1}`,
  target: ({ route }) => route.redirectTo,
  hstsSeconds: ({ route }) => route.hsts && `${route.hsts.seconds}`,
  hstsScope: ({ route }) => route.hsts?.scope,
  limits: ({ route }) => limitsOf(route),
} satisfies Record<string, (site: RouteWithExtras) => unknown>;
type Field = keyof typeof fields;

const none = "-";
/** Rejects everyone. Used when the login's secret is missing. */
const lockedOut = { salt: "missing", users: {} };
const hstsSuffixes: Readonly<Record<string, string>> = {
  subdomains: "; includeSubDomains",
  preload: "; includeSubDomains; preload",
};

const read = (field: Field) => `var(txn.route),field(${5 + Object.keys(fields).indexOf(field)},:)`;
const is = (field: Field, value: string) => `{ ${read(field)} -m str ${value} }`;
/** Only for fields whose values are longer than `none`. */
const has = (field: Field) => `{ ${read(field)} -m len 2: }`;

export function withExtras(route: Route, { extras }: RouteAssignment): RouteWithExtras {
  const page = extras?.pages.find(({ config }) => config === route.errorPage)?.html;
  const maintenance = extras?.maintenance.find(({ host }) => host === route.host);
  const html = maintenance?.page || page || defaultMaintenancePage;
  return {
    route,
    ...(route.login && {
      login: extras?.logins.find(({ secret }) => secret === route.login) ?? lockedOut,
    }),
    ...(page && { errorPage: { key: keyOfText(page), html: page } }),
    ...(maintenance && {
      maintenance: {
        key: keyOfText(`${maintenance.allowed} ${html}`),
        html,
        allowed: maintenance.allowed,
      },
    }),
  };
}

/** The route's option fields in routes.map; empty if it has no options. */
export function optionFields(site: RouteWithExtras): string[] {
  const values = Object.values(fields).map((valueIn) => valueIn(site));
  return values.some(Boolean) ? values.map((value) => value || none) : [];
}

/**
 * Hosts that need path normalization: they use `allow`, or a differently encoded path could bypass a login or limit.
 */
export function guardedHosts(sites: readonly RouteWithExtras[]): Set<string> {
  const counts = new Map<string, number>();
  for (const { route } of sites) counts.set(route.host, 1 + (counts.get(route.host) ?? 0));
  const needsGuard = ({ route, login }: RouteWithExtras) => {
    if (route.allowed.length > 0) return true;
    const hostHasOtherRoutes = counts.get(route.host) !== 1;
    return Boolean(login || limitsOf(route)) && hostHasOtherRoutes;
  };
  return new Set(sites.filter(needsGuard).map(({ route }) => route.host));
}

/**
 * Builds two maps: `users` maps a credential digest to a user name, and `salts` maps lower-case "HOST/PATH/" to a salt.
 */
export function loginMaps(sites: readonly RouteWithExtras[]) {
  const hosts = new Set(sites.flatMap(({ route, login }) => (login ? route.host : [])));
  const logins = [...new Set(sites.flatMap(({ login }) => login ?? []))];
  const salts = new Map<string, string>();
  for (const { route, login } of sites.filter((site) => hosts.has(site.route.host))) {
    const key = `${routeName(route).toLowerCase()}/`;
    salts.set(key, login?.salt ?? salts.get(key) ?? none);
  }
  return { users: new Map(logins.flatMap(({ users }) => Object.entries(users))), salts };
}

/** The frontend lines for route options, placed after the `allow` checks. Unused options produce no lines. */
export function optionLines(sites: readonly RouteWithExtras[]): string[] {
  const used = (field: Field) =>
    [...new Set(sites.flatMap((site) => fields[field](site) || []))].sort(byText);
  const ifUsed = (field: Field, ...rules: string[]) => (used(field).length > 0 ? rules : []);
  const scheme = "req.hdr(x-forwarded-proto)";
  const rules = [
    ...ifUsed("hstsScope", `set-var(txn.hsts) ${read("hstsScope")} if { ${scheme} -m str https }`),
    // Limits come before the login, so that a rate limit also slows down password guessing.
    ...limitRules(
      sites.map(({ route }) => route),
      read("limits"),
    ),
    ...ifUsed("salt", ...loginRules),
    ...maintenanceRules(sites),
    // Strip the prefix of `depth` segments. Fields count from 1, and the first is the empty one before the leading "/".
    ...used("depth").map(
      (depth) => `set-path /%[path,field(${Number(depth) + 2},/,0)] if ${is("depth", depth)}`,
    ),
    ...ifUsed("prefix", `set-header X-Forwarded-Prefix %[${read("prefix")}] if ${has("prefix")}`),
    ...ifUsed(
      "target",
      `redirect location %[${scheme}]://%[${read("target")}]%[pathq] code 308 if ${has("target")}`,
    ),
  ];
  const headers = used("hstsScope").map(
    (scope) =>
      `http-after-response set-header Strict-Transport-Security "max-age=%[${read("hstsSeconds")}]${hstsSuffixes[scope] ?? ""}" if { var(txn.hsts) -m str ${scope} }`,
  );
  return [...rules.map((rule) => `http-request ${rule}`), ...headers];
}

// `bytes(6)` skips the "Basic " prefix of the header.
const userBy = (salt: string) =>
  `req.fhdr(authorization),bytes(6),concat(:,${salt}),sha2(256),hex,map_str(users.map)`;
const askForLogin = `return status 401 content-type text/plain string "This site needs a login.\\n" hdr WWW-Authenticate 'Basic realm="Login", charset="UTF-8"'`;
const hasUser = "{ var(txn.user) -m found }";

const loginRules = [
  `set-var(txn.salt) ${read("salt")}`,
  `set-var(txn.user) ${userBy("txn.salt")} if ${has("salt")}`,
  `${askForLogin} if !${hasUser} ${has("salt")}`,
  // Also require the login of the route that matches the normalized path (`txn.read`).
  "set-var(txn.read_salt) var(txn.site),concat(,txn.read,/),map_beg(salts.map) if { var(txn.read) -m found }",
  `${askForLogin} if { var(txn.read_salt) -m len 2: } !{ ${userBy("txn.read_salt")} -m found }`,
  `del-header Authorization if ${hasUser}`,
  `set-header X-Forwarded-User %[var(txn.user)] if ${hasUser}`,
];

function maintenanceRules(sites: readonly RouteWithExtras[]): string[] {
  const distinct = new Map(
    sites
      .flatMap(({ maintenance }) => maintenance ?? [])
      .map((maintenance) => [maintenance.key, maintenance]),
  );
  return [...distinct.values()].map(({ key, html, allowed }) => {
    const isNotExempt = allowed.length === 0 ? "" : ` !{ src ${allowed.join(" ")} }`;
    return `return ${pageResponse(html)} hdr Retry-After 120 if ${is("maintenance", key)}${isNotExempt}`;
  });
}
