// The options `deny` and `rate` (decision 0104). Their values stand in maps, so changing them takes no reload.

import { ratePeriods, routeName } from "../../../../api/syntax/routes/route-text.ts";
import type { Route } from "../../../../gen/skep/Route.ts";
import { clientRules, isListed, subnetKeys } from "./subnets.ts";

/** Pairs of a route and a client in each table. A full one forgets those that have been quiet for the longest time. */
const clientsMax = 65_536;
const keyBytes = 16;
const periods = Object.values(ratePeriods);

/** The limits of the request's route, and those of the route of its path as an application may read it. */
const limits = [
  { variable: "txn.limits", counter: "sc1" },
  { variable: "txn.read_limits", counter: "sc2" },
];

/** The sections with the counts. At a reload, the former process sends them to the new one as to a peer. */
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

/** Pure: "NAME|REQUESTS|SECONDS" for a route with one of the options. Without a rate, both numbers are 0. */
export function limitsOf(route: Route): string | undefined {
  const { denied, rate } = route;
  if (!denied && !rate) return undefined;
  return `${routeName(route)}|${rate?.requests ?? 0}|${rate?.seconds ?? 0}`;
}

/** Pure: `denied` has the `subnetKeys`, and `limits` has `limitsOf` or "-" for each "HOST/PATH/" in lower case. */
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

/** Pure: the rules that refuse clients; none if no route asks for that. `own` fetches `limitsOf` the request's route. */
export function limitRules(routes: readonly Route[], own: string): string[] {
  if (!routes.some(limitsOf)) return [];
  const isGuarded = "{ var(txn.read) -m found }";
  const ofReading = "var(txn.site),concat(,txn.read,/),map_beg(limits.map)";
  return [
    // These are the last rules for requests, and a route without any option needs none of them.
    `allow unless { ${own} -m len 1: } || ${isGuarded}`,
    `set-var(txn.limits) ${own}`,
    `set-var(txn.read_limits) ${ofReading} if ${isGuarded}`,
    "unset-var(txn.read_limits) if { var(txn.read_limits),strcmp(txn.limits) -m int eq 0 }",
    ...clientRules(`!${isGuarded} ${isSet("txn.limits")}`),
    ...limits.map(
      ({ variable }) =>
        `deny deny_status 403 if ${isSet(variable)} ${isListed(`var(${variable}),field(1,|)`, "denied")}`,
    ),
    ...(routes.some(({ rate }) => rate) ? limits.flatMap(rateRules) : []),
  ];
}

function isSet(variable: string): string {
  return `{ var(${variable}) -m len 2: }`;
}

// Only admitted requests are counted, so a client that is too fast still gets its share, and Retry-After holds.
function rateRules({ variable, counter }: (typeof limits)[number]): string[] {
  return [
    ...[
      `set-var(txn.rate_route) var(${variable}),field(1,|)`,
      `set-var(txn.rate_max) var(${variable}),field(2,|)`,
      // A client of IPv6 can take any address of its /64, which has 16 digits.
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
