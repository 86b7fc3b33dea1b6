import type { LocalEndpoint } from "./local-state.ts";

/** A container's DNS options; empty lists stand for the host's settings. */
export interface ResolverSettings {
  readonly dns: readonly string[];
  readonly dnsSearch: readonly string[];
  readonly dnsOptions: readonly string[];
}

/** The settings of the host's resolv.conf that containers inherit. */
export interface HostResolver {
  readonly servers: readonly string[];
  readonly search: readonly string[];
  readonly options: readonly string[];
}

/** Reads a resolv.conf. The last `search` line applies: see resolv.conf(5). */
export function readResolvConf(text: string): HostResolver {
  const rows = text.split("\n").map((line) => line.trim().split(/\s+/));
  const rowsStartingWith = (word: string) => rows.filter(([first]) => first === word);
  return {
    servers: rowsStartingWith("nameserver").flatMap(([, server]) => server ?? []),
    search: rows.findLast(([first]) => first === "search" || first === "domain")?.slice(1) ?? [],
    options: rowsStartingWith("options").flatMap((row) => row.slice(1)),
  };
}

/**
 * Whether the sandbox needs the resolver at 127.0.0.11. It does on a network with container names, and if it cannot use
 * the host's name servers as the host does. It has IPv6 only while the host is IPv6-only, and on such a host it would
 * wait for IPv4 servers that the host skips at once.
 */
export function needsResolver(
  hasNames: boolean,
  { dns }: ResolverSettings,
  host: HostResolver,
  isIpv6Only: boolean,
): boolean {
  if (hasNames) return true;
  // Otherwise the queries leave from the container, where its own firewall or VPN applies to them.
  const lacksIpv4Server = host.servers.every((server) => server.includes(":"));
  return dns.length === 0 && (isIpv6Only || lacksIpv4Server || usesLocalServer(host));
}

/** The container's resolv.conf. `usesEmbeddedResolver` is the result of `needsResolver` for `hasNames`. */
export function resolvConfText(
  usesEmbeddedResolver: boolean,
  settings: ResolverSettings,
  host: HostResolver,
  hasNames = true,
): string {
  const servers = settings.dns.length > 0 ? settings.dns : host.servers;
  // As with Docker, "." stands for no search domain.
  const search = settings.dnsSearch.length > 0 ? settings.dnsSearch : host.search;
  const options = settings.dnsOptions.length > 0 ? settings.dnsOptions : host.options;
  // As with Docker, ndots:0 makes a container's name resolve before any search domain is tried. It also turns off musl's
  // search list, so it is left out where the resolver only bridges the address families.
  const needsNdots =
    usesEmbeddedResolver &&
    (hasNames || usesLocalServer(host)) &&
    !options.some((option) => option.startsWith("ndots:"));
  const words = [...options, ...(needsNdots ? ["ndots:0"] : [])];
  return lines([
    ...(usesEmbeddedResolver ? ["127.0.0.11"] : servers).map((server) => `nameserver ${server}`),
    ...(search.length === 0 || search.includes(".") ? [] : [`search ${search.join(" ")}`]),
    ...(words.length === 0 ? [] : [`options ${words.join(" ")}`]),
  ]);
}

/**
 * The container's /etc/hosts. `extraHosts` are "name:address", where "host-gateway" stands for the node's
 * address.
 */
export function hostsText(
  hostname: string,
  endpoints: readonly Pick<LocalEndpoint, "address">[],
  extraHosts: readonly string[],
  gateway: string,
): string {
  const short = hostname.includes(".") ? [hostname.replace(/\..*$/, "")] : [];
  return lines([
    "127.0.0.1\tlocalhost",
    "::1\tlocalhost ip6-localhost ip6-loopback",
    "fe00::0\tip6-localnet",
    "ff00::0\tip6-mcastprefix",
    "ff02::1\tip6-allnodes",
    "ff02::2\tip6-allrouters",
    ...extraHosts.flatMap((text) => {
      const [, name = "", address = ""] = /^([^:=]+)[:=](.*)$/.exec(text) ?? [];
      const ip = address === "host-gateway" ? gateway : address;
      return ip === "" ? [] : [`${ip}\t${name}`];
    }),
    // A host name with a domain gets its first label as an alias.
    ...endpoints.map(({ address }) => `${address}\t${[hostname, ...short].join(" ")}`),
  ]);
}

function usesLocalServer({ servers }: HostResolver): boolean {
  return servers.every(isLinkLocal) || servers.some(isLoopback);
}

function isLoopback(server: string): boolean {
  return server.startsWith("127.") || server === "::1";
}

function isLinkLocal(server: string): boolean {
  return /^fe[89ab].:/i.test(server);
}

function lines(rows: readonly string[]): string {
  return rows.map((row) => `${row}\n`).join("");
}
