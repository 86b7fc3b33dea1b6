import { parseCidr } from "../../../../base/cidr.ts";

/** Pure: the rules that write the client's address as `isListed` needs it. A client of IPv4 may come as ::ffff:a.b.c.d. */
export function clientRules(condition: string): string[] {
  return [
    `set-var(txn.client) 'src,hex,regsub("^0{20}FFFF","")' if ${condition}`,
    `set-var(txn.digits) var(txn.client),length if ${condition}`,
  ];
}

/** Pure: the condition that a map of `subnetKeys` has the client, for the route whose name `route` fetches. */
export function isListed(route: string, map: "allowed" | "denied"): string {
  return `{ ${route},concat(|,txn.digits,|),concat(,txn.client),map_beg(${map}.map) -m found }`;
}

/** Pure: the keys of a map for the subnets of a route. */
export function subnetKeys(route: string, subnets: readonly string[]): string[] {
  return subnets.flatMap(hexPrefixes).map((prefix) => `${route}|${prefix}`);
}

/**
 * A map cannot look up a name and a subnet at once. So a subnet becomes the beginnings of its addresses in hexadecimal,
 * after the length of such an address.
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
