import { isIP } from "node:net";
import { splitHostPort } from "../base/ip.ts";
import type { Zone } from "./zone.ts";

/** Pure: the addresses of a container's name servers. One that is given by name has none while the zone lacks it. */
export function serverAddresses(servers: readonly string[], zone: () => Zone): string[] {
  return servers.flatMap((server) =>
    isIP(splitHostPort(server, 53).host) === 0
      ? (zone().lookup(server.toLowerCase())?.addresses.slice(0, 1) ?? [])
      : server,
  );
}
