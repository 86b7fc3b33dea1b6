import { must } from "../../../../src/base/assert.ts";
import type { AddressedLink } from "../../../../src/network/kernel/link-info.ts";
import { until } from "../../until.ts";
import { type End, sendFrames } from "./frames.ts";

/** A test host or an emulated machine with a daemon. */
export interface IsolationHost {
  readonly name: string;
  readonly ip: string;
  readonly socket: string;
  readonly execRoot: string;
  /** Runs lines of bash in the host's network namespace. */
  run(script: string): Promise<string>;
}

/** A network namespace. */
export interface Place {
  readonly host: IsolationHost;
  readonly namespace: string;
}

/** A container's link, with its IPv4 address. */
export interface Link extends End, Place {
  readonly index: number;
  readonly name: string;
  readonly prefix: number;
  /** Its global IPv6 address, or "". */
  readonly ip6: string;
}

/** One way from a sender to a receiver. */
export interface Path {
  readonly name: string;
  readonly isOpen: boolean;
  /** A link and what it sends, or a host and its command. The packet's payload begins with the four bytes of `marker`. */
  readonly from: Link | IsolationHost;
  readonly send: (marker: string) => string;
  /** For a path that changes the receiver's neighbours or a bridge's entries: the text that then appears in them. */
  readonly leaves?: string;
}

/** The links of a container, in their order. */
export async function linksOf({ host, namespace }: Place): Promise<Link[]> {
  const listing = await host.run(`nsenter --net=${namespace} ip -j addr show`);
  return (JSON.parse(listing) as (AddressedLink & { ifindex: number })[])
    .filter(({ ifname }) => ifname.startsWith("eth"))
    .sort((a, b) => (a.ifname < b.ifname ? -1 : 1))
    .map(({ ifindex: index, ifname: name, address: mac = "", addr_info = [] }) => {
      const ipv4 = addr_info.find(({ family }) => family === "inet");
      const { local: ip = "", prefixlen: prefix = 0 } = must(ipv4, `the address of ${name}`);
      const ip6 = addr_info.find(({ local }) => local?.startsWith("fd"))?.local ?? "";
      return { host, namespace, index, name, mac, ip, prefix, ip6 };
    });
}

/**
 * Sends on all paths at once, until something has come by each open one to any of the `receivers`. Resolves with the
 * paths that are not as they should be.
 */
export async function wrongPaths(
  paths: readonly Path[],
  receivers: readonly Place[],
  timeoutMs: number,
): Promise<string[]> {
  // The closed ones come first, so they have had their time when the open ones have arrived.
  const tried = paths
    .toSorted((a, b) => Number(a.isOpen) - Number(b.isOpen))
    .map((path, index) => ({ ...path, marker: (0x5eed0000 + index).toString(16) }));
  const counters = tried.map(({ marker }) => `@th,64,32 0x${marker} counter comment "${marker}";`);
  // Daemons take a table with this prefix for one of theirs, and not for a firewall.
  const table = "table inet skep_seen";
  const watch = `${table}; delete ${table}; ${table} { chain input { type filter hook input priority 10; ${counters.join(" ")} }; }`;
  const atReceivers = (command: string) =>
    runAll(receivers.map(({ host, namespace }) => [host, `nsenter --net=${namespace} ${command}`]));
  await atReceivers(`nft '${watch}'`);
  let wrong = tried;
  const tryAll = async (): Promise<boolean> => {
    await runAll(commandsFor(tried));
    const seen = await atReceivers(`sh -c 'nft list ${table}; ip neigh; bridge fdb'`);
    const counted = [...seen.matchAll(/packets [1-9].* comment "(\w+)"/g)].map(([, one]) => one);
    wrong = tried.filter(
      ({ isOpen, marker, leaves }) =>
        isOpen !== (leaves === undefined ? counted.includes(marker) : seen.includes(leaves)),
    );
    return wrong.every(({ isOpen }) => !isOpen);
  };
  await until("the open paths", timeoutMs, tryAll, 300).catch((error: unknown) => {
    if (wrong === tried) throw error;
  });
  return wrong.map(({ name, isOpen }) => `${isOpen ? "closed" : "open"}: ${name}`);
}

type Command = readonly [IsolationHost, string];

function commandsFor(paths: readonly (Path & { readonly marker: string })[]): Command[] {
  const ofHosts: Command[] = [];
  const byNamespace = new Map<string, { place: Place; frames: [number, string][] }>();
  for (const { from, send, marker } of paths) {
    if ("run" in from) {
      ofHosts.push([from, send(marker)]);
      continue;
    }
    const entry = byNamespace.get(from.namespace) ?? { place: from, frames: [] };
    entry.frames.push([from.index, send(marker)]);
    byNamespace.set(from.namespace, entry);
  }
  const ofContainers = [...byNamespace.values()].map(
    ({ place, frames }): Command => [place.host, sendFrames(place.namespace, frames)],
  );
  return [...ofContainers, ...ofHosts];
}

/** Runs one script on each host, and joins their outputs. */
async function runAll(commands: readonly Command[]): Promise<string> {
  const outputs = [...new Set(commands.map(([host]) => host))].map((host) => {
    const lines = commands.filter(([at]) => at === host).map(([, line]) => line);
    return host.run(["set -e", ...lines].join("\n"));
  });
  return (await Promise.all(outputs)).join("\n");
}
