import type { ProxyAssignment } from "../../../../../gen/skep/ProxyAssignment.ts";
import type { Route } from "../../../../../gen/skep/Route.ts";
import type { AssignmentSet } from "../../../../../worker/agent/assignment-set.ts";
import { planHead } from "./config.ts";
import type { ListeningSocket } from "./frontends.ts";
import { guardedHosts, optionLines } from "./route-options.ts";
import type { RuntimeConfig, SiteCertificate } from "./runtime-config.ts";
import { planSites, type Sites } from "./sites.ts";

/** The configuration that HAProxy should have. */
export interface DesiredProxyConfig {
  /** The static part of the config file, which only a reload can change. */
  readonly head: string;
  readonly sites: Sites;
  readonly certificates: RuntimeConfig["certificates"];
}

/** Computes the configuration from the node's assignments and listening sockets. */
export function planProxyConfig(
  set: AssignmentSet,
  settings: ProxyAssignment,
  sockets: readonly ListeningSocket[],
): DesiredProxyConfig {
  const sites = planSites(set);
  const hasGuards = guardedHosts(sites.routes).size > 0;
  const hasAccessLogs = sites.routes.some(({ logsAs }) => logsAs !== "");
  const head = planHead({
    ...settings,
    sockets,
    hasGuards,
    hasAccessLogs,
    hasRates: sites.routes.some(({ route }) => route.rate),
    optionLines: optionLines(sites.routes),
  });
  const hasTls = sockets.some(({ port }) => port === 443);
  const certificates = new Map<string, SiteCertificate>(hasTls ? set.certificate : []);
  for (const { route } of sites.routes) {
    const [certificate, alpn] = [certificates.get(route.host), alpnOf(route)];
    // One route with "http2=off" decides for the whole host.
    if (certificate && alpn && certificate.alpn !== "http/1.1")
      certificates.set(route.host, { ...certificate, alpn });
  }
  return { head, sites, certificates };
}

function alpnOf({ refusesHttp2, isHttp2 }: Route): SiteCertificate["alpn"] {
  if (refusesHttp2) return "http/1.1";
  // Clients of gRPC cannot fall back to HTTP/1.1.
  return refusesHttp2 === false || isHttp2 ? "h2,http/1.1" : undefined;
}
