import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import { must } from "../../../../../base/assert.ts";
import type { CertificateAssignment } from "../../../../../gen/skep/CertificateAssignment.ts";
import { limitMaps } from "./client-limits.ts";
import { keyOfRoute } from "./request-log.ts";
import { guardedHosts, loginMaps, optionFields } from "./route-options.ts";
import type { Backend, Server, Sites } from "./sites.ts";
import { subnetKeys } from "./subnets.ts";

/** HAProxy cannot add a backend without a reload, so at least this many spare backends are preallocated. */
const sparesMin = 32;
/** `del server` can crash HAProxy 2.6, so removed servers are only disabled. More than this many force a reload. */
const retiredMax = 2000;

/** The maps in update order. Access control comes first, so that a new route is never briefly unprotected. */
export const mapNames = [
  "allowed",
  "guards",
  "users",
  "salts",
  "denied",
  "limits",
  "keys",
  "checks",
  "unreached",
  "routes",
  "hosts",
  "wildcards",
  "http",
  "https",
] as const;
export type MapName = (typeof mapNames)[number];

/** The GUARD value (see `buildMaps`) of an unrestricted route on a host that also has restricted routes. */
export const openRoute = "=";

export interface LoadedBackend extends Backend {
  readonly key: string;
  /** Servers that were removed, and remain in HAProxy as disabled. */
  readonly retired: ReadonlyMap<string, Server>;
}

export interface SiteCertificate extends CertificateAssignment {
  /** The protocols that the handshake for its host offers, if its routes choose them. */
  readonly alpn?: "http/1.1" | "h2,http/1.1";
}

/** Everything that runtime commands can change in HAProxy without a reload. */
export interface RuntimeConfig {
  /** By name. */
  readonly backends: ReadonlyMap<string, LoadedBackend>;
  readonly spares: readonly string[];
  readonly maps: Readonly<Record<MapName, ReadonlyMap<string, string>>>;
  /** By host. */
  readonly certificates: ReadonlyMap<string, SiteCertificate>;
}

/** The runtime configuration for a new worker. */
export function initialRuntimeConfig(
  sites: Sites,
  certificates: RuntimeConfig["certificates"],
): RuntimeConfig {
  const backends = new Map(
    [...sites.backends].map(([key, backend], index) => [
      `b${index}`,
      { ...backend, key, retired: new Map() },
    ]),
  );
  const length = Math.max(sparesMin, Math.ceil(backends.size / 2));
  const spares = Array.from({ length }, (_, index) => `b${backends.size + index}`);
  return { backends, spares, maps: buildMaps(sites, backends), certificates };
}

/** The configuration after updating `before` with runtime commands; undefined if the change requires a reload. */
export function nextRuntimeConfig(
  before: RuntimeConfig,
  sites: Sites,
  certificates: RuntimeConfig["certificates"],
): RuntimeConfig | undefined {
  for (const [host, { alpn }] of certificates) {
    // Changing ALPN at runtime would briefly leave the host without a certificate.
    const loaded = before.certificates.get(host);
    if (loaded !== undefined && loaded.alpn !== alpn) return undefined;
  }
  const backends = new Map<string, LoadedBackend>();
  const unassigned = new Map(sites.backends);
  let retiredCount = 0;
  for (const [name, backend] of before.backends) {
    const servers = unassigned.get(backend.key)?.servers ?? new Map<string, Server>();
    unassigned.delete(backend.key);
    const retired = new Map(
      [...backend.retired, ...backend.servers].filter(([server]) => !servers.has(server)),
    );
    retiredCount += retired.size;
    backends.set(name, { ...backend, servers, retired });
  }
  const spares = [...before.spares];
  for (const [key, backend] of unassigned) {
    // A spare cannot be used for sticky cookies, error pages or compression, which are set in the config file.
    if (backend.isSticky || backend.errorPage || backend.compresses) return undefined;
    const name = spares.shift();
    if (name === undefined) return undefined;
    backends.set(name, { ...backend, key, retired: new Map() });
  }
  if (retiredCount > retiredMax) return undefined;
  return { backends, spares, maps: buildMaps(sites, backends), certificates };
}

/**
 * Builds the HAProxy maps that the rules in `frontends.ts` read:
 * - hosts, wildcards: request host (for wildcards, without its first label) -> the route's host.
 * - routes: "HOST/PATH/" -> "BACKEND:serve|redirect:GUARD[:SERVICE[:OPTION…]]". GUARD is "-" if the host needs no
 *   access checks, else the route's name if it has an `allow` list, else `openRoute`. SERVICE is the service id, set
 *   only if the service has an access log.
 * - users, salts, and the OPTION fields: see `route-options.ts`.
 * - keys: "HOST/PATH/" -> the route's key in the request log.
 * - unreached: the backends whose tasks are unreachable, so that their requests go to another node's proxy.
 * - checks: backend -> the Host header for its health checks.
 * - guards: lower-case "HOST/PATH/" -> GUARD.
 * - allowed: the allowed subnets of each GUARD, as `subnetKeys`.
 * - denied, limits: see `client-limits.ts`.
 * - http, https: Host header -> backend. A fast path for hosts with one route and no options or access log.
 */
function buildMaps(
  { routes, unreached }: Sites,
  backends: RuntimeConfig["backends"],
): RuntimeConfig["maps"] {
  const names = new Map([...backends].map(([name, { key }]) => [key, name]));
  const guarded = guardedHosts(routes);
  const empty = () => new Map<string, string>();
  const maps = {
    // An empty address prefix matches every client.
    allowed: empty().set(`${openRoute}|`, "1"),
    guards: empty(),
    keys: empty(),
    checks: empty(),
    unreached: new Map(
      [...backends]
        .filter(([, backend]) => unreached?.has(backend.serviceId))
        .map(([name]) => [name, "1"]),
    ),
    routes: empty(),
    hosts: empty(),
    wildcards: empty(),
    ...loginMaps(routes),
    ...limitMaps(routes.map(({ route }) => route)),
    ...wholeHostMaps(routes, names),
  };
  for (const site of routes) {
    const { route, backendKey, logsAs } = site;
    const { host, allowed, servesHttp } = route;
    const name = routeName(route);
    const guard = allowed.length > 0 ? name : openRoute;
    if (host.startsWith("*.")) maps.wildcards.set(host.slice(2), host);
    else maps.hosts.set(host, host);
    const fields = [names.get(backendKey), servesHttp ? "serve" : "redirect"];
    fields.push(guarded.has(host) ? guard : "-", logsAs, ...optionFields(site));
    maps.keys.set(`${name}/`, keyOfRoute(name));
    maps.checks.set(must(names.get(backendKey), "the route's backend"), host.replace("*", "www"));
    maps.routes.set(`${name}/`, fields.join(":").replace(/:$/, ""));
    if (!guarded.has(host)) continue;
    const lowered = `${name.toLowerCase()}/`;
    // If two paths differ only in case, a restricted route wins.
    if (guard !== openRoute || !maps.guards.has(lowered)) maps.guards.set(lowered, guard);
    for (const key of subnetKeys(name, allowed)) maps.allowed.set(key, "1");
  }
  return maps;
}

function wholeHostMaps(routes: Sites["routes"], backendNames: ReadonlyMap<string, string>) {
  const hostsWithPaths = new Set(
    routes.flatMap(({ route }) => (routeName(route) === route.host ? [] : route.host)),
  );
  const maps = { http: new Map<string, string>(), https: new Map<string, string>() };
  for (const site of routes) {
    const { route, backendKey, logsAs } = site;
    const { host, allowed, servesHttp } = route;
    const isWholeHost = !host.startsWith("*.") && !hostsWithPaths.has(host);
    const hasAccessLog = logsAs !== "";
    const needsRules = optionFields(site).length > 0 || allowed.length > 0 || hasAccessLog;
    if (!isWholeHost || needsRules) continue;
    const backend = must(backendNames.get(backendKey), "the route's backend");
    // Browsers omit the default port, but gRPC clients and many libraries send it.
    maps.https.set(host, backend).set(`${host}:443`, backend);
    if (servesHttp) maps.http.set(host, backend).set(`${host}:80`, backend);
  }
  return maps;
}
