import type { AcmeSpec } from "../../../../gen/skep/AcmeSpec.ts";
import type { DnsSpec } from "../../../../gen/skep/DnsSpec.ts";

/** Reserved for tests and examples (RFC 6761). Certificates are never requested for these names. */
const reservedSuffixes = ["test", "localhost", "invalid", "example"];
/** Names that exist only in private networks. Only a private authority signs them. */
const privateSuffixes = ["internal", "local", "localdomain", "lan", "home", "corp", "home.arpa"];

/** Whether a certificate for this host can be ordered from the CA. Wildcards require the DNS-01 challenge. */
export function isOrderable(host: string, spec: AcmeSpec): boolean {
  const isWildcard = host.startsWith("*.");
  if (isWildcard && dnsSpecFor(host, spec) === undefined) return false;
  return isSignableBy(host, spec);
}

/** The DNS-01 settings, if the host is validated with that challenge. */
export function dnsSpecFor(host: string, { dns }: AcmeSpec): DnsSpec | undefined {
  const isBelow = (domain: string) => `.${host}`.endsWith(`.${domain}`);
  return dns && (dns.domains.length === 0 || dns.domains.some(isBelow)) ? dns : undefined;
}

/**
 * Whether the CA signs this kind of host name. A CA configured with custom root certificates is assumed to be private.
 */
export function isSignableBy(host: string, spec: AcmeSpec): boolean {
  if (isReservedName(host)) return false;
  return spec.ca !== "" || !privateSuffixes.some((suffix) => host.endsWith(`.${suffix}`));
}

/** Whether the host name cannot exist in public DNS. */
export function isReservedName(host: string): boolean {
  return !host.includes(".") || reservedSuffixes.some((suffix) => host.endsWith(`.${suffix}`));
}

/** Whether a certificate with these names is valid for the host. A wildcard stands for exactly one label. */
export function coversHost(names: readonly string[], host: string): boolean {
  return names.includes(host) || names.includes(host.replace(/^[^.]+/, "*"));
}
