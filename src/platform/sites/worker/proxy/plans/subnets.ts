import { parseCidr } from "../../../../../base/cidr.ts";

/** The rules that store the client's address in hex for `isListed`. IPv4-mapped addresses are converted to IPv4. */
export function clientRules(condition: string): string[] {
  return [
    `set-var(txn.client) 'src,hex,regsub("^0{20}FFFF","")' if ${condition}`,
    `set-var(txn.digits) var(txn.client),length if ${condition}`,
  ];
}

/** The condition that the client is in one of the route's subnets. `route` is an expression for the route's name. */
export function isListed(route: string, map: "allowed" | "denied"): string {
  return `{ ${route},concat(|,txn.digits,|),concat(,txn.client),map_beg(${map}.map) -m found }`;
}

/** The keys of a map for the subnets of a route. */
export function subnetKeys(route: string, subnets: readonly string[]): string[] {
  return subnets.flatMap(hexPrefixes).map((prefix) => `${route}|${prefix}`);
}

/**
 * An HAProxy map cannot match a name and a subnet in one lookup. So a subnet is expanded into hex string prefixes, each
 * preceded by the address length: 10.0.0.0/7 becomes "8|0A" and "8|0B".
 */
function hexPrefixes(subnet: string): string[] {
  const { family, first, prefix } = parseCidr(subnet);
  const width = family === 4 ? 8 : 32;
  const digits = Math.ceil(prefix / 4);
  const start = first >> BigInt(4 * (width - digits));
  return Array.from({ length: 2 ** (4 * digits - prefix) }, (_, index) => {
    const hex = (start + BigInt(index)).toString(16).toUpperCase().padStart(digits, "0");
    return `${width}|${hex.slice(0, digits)}`;
  });
}
