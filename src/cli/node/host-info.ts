import { canonicalIp } from "../../base/ip.ts";

/** An address of one of the host's interfaces. */
export interface HostAddress {
  /** The interface name. */
  readonly link: string;
  readonly ip: string;
  /** The address with its prefix length, as in "10.0.0.5/24". */
  readonly cidr: string;
}

/** The parsed output of `hostInfoScript`. */
export interface RemoteHostInfo {
  readonly hostname: string;
  /** ID, VERSION_ID and PRETTY_NAME of /etc/os-release. */
  readonly system: { readonly id: string; readonly version: string; readonly name: string };
  /** The Debian architecture name, or "" on a host without dpkg. */
  readonly architecture: string;
  readonly hasAptAndSystemd: boolean;
  readonly hasSkep: boolean;
  /** Whether the default data root has the files of a node. */
  readonly hasSwarmFiles: boolean;
  readonly clockAheadMs: number;
  /** Excludes container and VM bridges. */
  readonly addresses: readonly HostAddress[];
  /** The subnets that the host has routes to, without the default routes. */
  readonly routes: readonly { readonly link: string; readonly cidr: string }[];
  readonly bootId: string;
  readonly listeningPorts: readonly number[];
  /** The text of /etc/skep/daemon.json, or "". */
  readonly daemonConfig: string;
}

export const bootIdFile = "/proc/sys/kernel/random/boot_id";
export const bootIdExpression = `$(cat ${bootIdFile} 2>/dev/null)`;
/** The process name of the temporary listener used to test a future manager's port. */
export const probeName = "skep-probe";

/** A read-only script. On first boot it waits for cloud-init, which sets the hostname and uses apt. */
export const hostInfoScript = `
if [ -d /run/cloud-init ]; then timeout 300 cloud-init status --wait >/dev/null 2>&1; fi
[ ! -e /etc/os-release ] || . /etc/os-release
echo
echo "hostname=$(uname -n)"
echo "id=$ID"
echo "version=$VERSION_ID"
echo "name=\${PRETTY_NAME:-$(uname -s)}"
echo "architecture=$(dpkg --print-architecture 2>/dev/null)"
command -v apt-get >/dev/null && [ -d /run/systemd/system ] && echo apt=yes
command -v skep >/dev/null && echo skep=yes
[ -e /var/lib/skep/swarm/member.json ] && echo member=yes
ip -o address show scope global up 2>/dev/null | sed 's/^/address=/'
{ ip -o route show; ip -o -6 route show; } 2>/dev/null | head -n 500 | sed 's/^/route=/'
echo "boot=${bootIdExpression}"
ss -Hltnp 2>/dev/null | grep -v ${probeName} | cut -c -150 | sed 's/^/listener=/'
[ ! -e /etc/skep/daemon.json ] || echo "config=$(base64 -w 0 /etc/skep/daemon.json)"
echo "time=$(date +%s)"`;

/** The interfaces of container and VM runtimes. Skep's own start with "sk". */
const virtualLinks = /^(docker|br-|virbr|lxcbr|lxdbr|cni|podman|veth|sk)/;

/** Parses the output of `hostInfoScript`. `nowMs` is when it was received, for measuring clock skew. */
export function parseHostInfo(output: string, nowMs: number): RemoteHostInfo {
  const valuesOf = (key: string): string[] =>
    output
      .split("\n")
      .flatMap((line) => (line.startsWith(`${key}=`) ? line.slice(key.length + 1) : []));
  const lastValue = (key: string): string => valuesOf(key).at(-1) ?? "";
  return {
    hostname: lastValue("hostname"),
    system: { id: lastValue("id"), version: lastValue("version"), name: lastValue("name") },
    architecture: lastValue("architecture"),
    hasAptAndSystemd: lastValue("apt") === "yes",
    hasSkep: lastValue("skep") === "yes",
    hasSwarmFiles: lastValue("member") === "yes",
    clockAheadMs: Number(lastValue("time")) * 1000 - nowMs,
    addresses: valuesOf("address").flatMap(parseAddressLine),
    routes: valuesOf("route").flatMap(parseRouteLine),
    bootId: lastValue("boot"),
    listeningPorts: valuesOf("listener").map((line) => Number(/:(\d+)\s/.exec(line)?.[1])),
    daemonConfig: Buffer.from(lastValue("config"), "base64").toString(),
  };
}

/** Parses a line such as "2: eth0    inet 10.0.0.5/24 …". Skips temporary (IPv6 privacy) addresses. */
function parseAddressLine(line: string): HostAddress[] {
  const [, link = "", text = "", prefix] =
    /^\d+: (\S+)\s+inet6? ([\da-f.:]+)(\/\d+)?/.exec(line) ?? [];
  const ip = canonicalIp(text);
  if (ip === undefined || virtualLinks.test(link) || / temporary /.test(line)) return [];
  const hostPrefix = ip.includes(":") ? "/128" : "/32";
  return [{ link, ip, cidr: `${ip}${prefix ?? hostPrefix}` }];
}

/** Parses a line such as "10.0.0.0/16 via 10.0.0.1 dev eth1". */
function parseRouteLine(line: string): RemoteHostInfo["routes"] {
  const [, ip = "", prefix, link = ""] = /^([\da-f.:]+)\/(\d+) .*?\bdev (\S+)/.exec(line) ?? [];
  // Skip /1 routes, which VPNs use to override the default route.
  return canonicalIp(ip) === undefined || Number(prefix) < 2
    ? []
    : [{ link, cidr: `${ip}/${prefix}` }];
}
