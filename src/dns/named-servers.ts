import { isIP } from "node:net";
import { canonicalIp, splitHostPort } from "../base/ip.ts";
import { resolverAddress } from "./sockets/port-redirect.ts";
import type { Zone } from "./zone.ts";

/**
 * Resolves a container's DNS servers to addresses. A server given by name is skipped until that name resolves. The
 * resolver's own address is always skipped.
 */
export function serverAddresses(servers: readonly string[], zone: () => Zone): string[] {
  return servers.flatMap((server) => {
    const { host } = splitHostPort(server, 53);
    if (isIP(host) !== 0) return canonicalIp(host) === resolverAddress ? [] : server;
    return zone().lookup(server.toLowerCase())?.addresses[0] ?? [];
  });
}
