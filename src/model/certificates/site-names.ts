import type { AcmeSpec } from "../../gen/skep/AcmeSpec.ts";
import type { DnsSpec } from "../../gen/skep/DnsSpec.ts";

/** Names for tests and examples (RFC 6761). No authority is asked for them. */
const reservedEndings = ["test", "localhost", "invalid", "example"];
/** Names that exist only in private networks. Only a private authority signs them. */
const privateEndings = ["internal", "local", "localdomain", "lan", "home", "corp", "home.arpa"];

/** Whether the authority can be asked for a certificate of this host. HTTP-01 cannot prove a wildcard. */
export function isOrderable(host: string, spec: AcmeSpec): boolean {
  return (!host.startsWith("*.") || dnsSpecFor(host, spec) !== undefined) && isKnownTo(host, spec);
}

/** The setting of DNS-01, if the host is proven in that way. */
export function dnsSpecFor(host: string, { dns }: AcmeSpec): DnsSpec | undefined {
  const isBelow = (domain: string) => `.${host}`.endsWith(`.${domain}`);
  return dns && (dns.domains.length === 0 || dns.domains.some(isBelow)) ? dns : undefined;
}

/** Whether the host has a kind of name that the authority signs. One with roots of its own is taken for private. */
export function isKnownTo(host: string, spec: AcmeSpec): boolean {
  if (isReservedName(host)) return false;
  return spec.ca !== "" || !privateEndings.some((end) => host.endsWith(`.${end}`));
}

/** Whether the host has a kind of name that is not in DNS. */
export function isReservedName(host: string): boolean {
  return !host.includes(".") || reservedEndings.some((end) => host.endsWith(`.${end}`));
}

/** Whether a certificate with these names is valid for the host. A wildcard stands for exactly one label. */
export function covers(names: readonly string[], host: string): boolean {
  return names.includes(host) || names.includes(host.replace(/^[^.]+/, "*"));
}
