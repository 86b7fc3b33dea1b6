import { Resolver } from "node:dns";
import { readFile } from "node:fs/promises";
import { isIP } from "node:net";

const resolvedStub = "127.0.0.53";
const resolvedUplinks = "/run/systemd/resolve/resolv.conf";

/** The name servers that tell this host what the rest of the world sees of a name. */
export async function hostResolvers(): Promise<string[]> {
  const uplinks = await readFile(resolvedUplinks, "utf8").catch(() => "");
  return pastTheStub(new Resolver().getServers(), uplinks);
}

/**
 * Pure: puts the servers of systemd-resolved before its stub. The stub answers from /etc/hosts, where cloud-init gives
 * the host's full name a loopback address. It stays as the last resort, because those servers may speak only TLS.
 */
export function pastTheStub(servers: readonly string[], uplinks: string): string[] {
  const real = [...uplinks.matchAll(/^nameserver\s+(\S+)/gm)]
    .map(([, address = ""]) => address)
    .filter((address) => isIP(address) !== 0 && !address.includes("%"));
  return servers.flatMap((server) =>
    server === resolvedStub ? [...real.slice(0, 2), server] : server,
  );
}
