import { Resolver } from "node:dns";
import { readFile } from "node:fs/promises";
import { isIP } from "node:net";

const resolvedStub = "127.0.0.53";
const upstreamResolvConfPath = "/run/systemd/resolve/resolv.conf";
const upstreamsMax = 2;

/** The host's upstream name servers, which resolve a name as the rest of the world does. */
export async function hostResolvers(): Promise<string[]> {
  const resolvConf = await readFile(upstreamResolvConfPath, "utf8").catch(() => "");
  return preferUpstreamResolvers(new Resolver().getServers(), resolvConf);
}

/**
 * Inserts systemd-resolved's upstream servers ahead of its stub. The stub answers from /etc/hosts, where cloud-init
 * maps the host's FQDN to a loopback address. The stub remains as a fallback, because the upstream servers may only
 * support DNS over TLS.
 */
export function preferUpstreamResolvers(servers: readonly string[], resolvConf: string): string[] {
  const upstreams = [...resolvConf.matchAll(/^nameserver\s+(\S+)/gm)]
    .map(([, address = ""]) => address)
    // Skip link-local IPv6 addresses, which have a zone such as "%eth0".
    .filter((address) => isIP(address) !== 0 && !address.includes("%"));
  return servers.flatMap((server) =>
    server === resolvedStub ? [...upstreams.slice(0, upstreamsMax), server] : server,
  );
}
