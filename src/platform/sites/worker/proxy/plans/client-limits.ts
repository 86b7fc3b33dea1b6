// The route options `deny` and `rate` (decision 0104). Their values are in HAProxy maps, so changes need no reload.

import { ratePeriods, routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { Route } from "../../../../../gen/skep/Route.ts";
import { clientRules, isListed, subnetKeys } from "./subnets.ts";

/** The (route, client) entries per stick table. A full table evicts the least recently active. */
const clientsMax = 65_536;
const keyBytes = 16;
const periods = Object.values(ratePeriods);

/**
 * Two sets of limits apply: those of the matched route, and those of the route for the normalized path (`txn.read`).
 */
const limits = [
  { variable: "txn.limits", counter: "sc1" },
  { variable: "txn.read_limits", counter: "sc2" },
];

/** The stick tables with the request counts. On reload, the old process passes them to the new one as a local peer. */
export const rateSections = [
  "global",
  "  localpeer self",
  "peers rates",
  "  peer self abns@skep-rates",
  ...periods.map(
    (seconds) =>
      `  table per_${seconds} type binary len ${keyBytes} size ${clientsMax} expire ${seconds}s store http_req_rate(${seconds}s)`,
  ),
];

/** Encodes a route's limits as "NAME|REQUESTS|SECONDS", if it has any. Without a rate, both numbers are 0. */
export function limitsOf(route: Route): string | undefined {
  const { denied, rate } = route;
  if (!denied && !rate) return undefined;
  return `${routeName(route)}|${rate?.requests ?? 0}|${rate?.seconds ?? 0}`;
}

/**
 * Builds two maps: `denied` lists the denied subnets, and `limits` maps lower-case "HOST/PATH/" to `limitsOf` or "-".
 */
export function limitMaps(routes: readonly Route[]) {
  const hosts = new Set(routes.flatMap((route) => (limitsOf(route) ? route.host : [])));
  const maps = { denied: new Map<string, string>(), limits: new Map<string, string>() };
  for (const route of routes.filter(({ host }) => hosts.has(host))) {
    const name = routeName(route);
    const path = `${name.toLowerCase()}/`;
    maps.limits.set(path, limitsOf(route) ?? maps.limits.get(path) ?? "-");
    for (const key of subnetKeys(name, route.denied?.subnets ?? [])) maps.denied.set(key, "1");
  }
  return maps;
}

/**
 * The rules that reject clients, if any route has limits. `routeLimits` is the expression for the route's `limitsOf`.
 */
export function limitRules(routes: readonly Route[], routeLimits: string): string[] {
  if (!routes.some(limitsOf)) return [];
  // Only hosts with access checks have a normalized path.
  const isGuarded = "{ var(txn.read) -m found }";
  const normalizedPathLimits = "var(txn.site),concat(,txn.read,/),map_beg(limits.map)";
  return [
    // These are the last request rules, so a route without options can skip the rest with `allow`.
    `allow unless { ${routeLimits} -m len 1: } || ${isGuarded}`,
    `set-var(txn.limits) ${routeLimits}`,
    `set-var(txn.read_limits) ${normalizedPathLimits} if ${isGuarded}`,
    // If both paths lead to the same route, count the request only once.
    "unset-var(txn.read_limits) if { var(txn.read_limits),strcmp(txn.limits) -m int eq 0 }",
    ...clientRules(`!${isGuarded} ${isSet("txn.limits")}`),
    ...limits.map(
      ({ variable }) =>
        `deny deny_status 403 if ${isSet(variable)} ${isListed(`var(${variable}),field(1,|)`, "denied")}`,
    ),
    ...(routes.some(({ rate }) => rate) ? limits.flatMap(rateRules) : []),
  ];
}

/** The condition that the variable holds limits, which are longer than the placeholder "-". */
function isSet(variable: string): string {
  return `{ var(${variable}) -m len 2: }`;
}

// Only admitted requests count, so a client over the limit still gets its quota, and Retry-After is accurate.
function rateRules({ variable, counter }: (typeof limits)[number]): string[] {
  return [
    ...[
      `set-var(txn.rate_route) var(${variable}),field(1,|)`,
      `set-var(txn.rate_max) var(${variable}),field(2,|)`,
      // An IPv6 client can use any address in its /64, so key on the first 16 hex digits.
      `set-var(txn.rate_key) var(txn.client),bytes(0,16),concat(|,txn.rate_route),sha1,bytes(0,${keyBytes})`,
    ].map((rule) => `${rule} if ${isSet(variable)}`),
    ...periods.flatMap((seconds) => {
      const table = `rates/per_${seconds}`;
      const applies = `{ var(${variable}) -m end |${seconds} }`;
      const isFull = `{ var(txn.rate_key),table_http_req_rate(${table}),sub(txn.rate_max) -m int ge 0 }`;
      return [
        `return status 429 content-type text/plain string "Too many requests.\\n" hdr Retry-After ${seconds} if ${applies} ${isFull}`,
        `track-${counter} var(txn.rate_key) table ${table} if ${applies}`,
      ];
    }),
  ];
}
