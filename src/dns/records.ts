import { bigIntToIp, cidrContains, familyOf, parseCidr } from "../base/cidr.ts";
import { type Answer, type Query, recordTypes, responseCodes } from "./wire.ts";
import type { Zone } from "./zone.ts";

/** Even a virtual IP changes when its service is created again, and nginx keeps an address for its whole TTL. */
const ttlSeconds = 3;
/**
 * An alias with a dot may be a real domain with SOA and TXT records, so its other types are forwarded. As with Docker,
 * MX gets an empty answer, which makes mail go to the name's address (RFC 5321 §5.1).
 */
const localTypes: readonly number[] = [
  recordTypes.a,
  recordTypes.aaaa,
  recordTypes.any,
  recordTypes.mx,
];

const reverseSuffix = ".in-addr.arpa";
const reverseSuffix6 = ".ip6.arpa";
const addressesMax = 512;

/** The zone's answer, or undefined if the query is for another server. `rotation` rotates the addresses. */
export function answerFromZone(query: Query, zone: Zone, rotation: number): Answer | undefined {
  const name = query.name.toLowerCase();
  const reversed = reversedAddress(name);
  if (reversed !== undefined) return answerReverse(query, zone, reversed);
  const found = zone.lookup(name);
  if (found === undefined) return undefined;
  if (!localTypes.includes(query.type) && name.includes(".") && zone.isChosenName(name))
    return undefined;
  const addresses = found.addresses.filter(
    (address) =>
      query.type === recordTypes.any ||
      query.type === (familyOf(address) === 4 ? recordTypes.a : recordTypes.aaaa),
  );
  const start = addresses.length === 0 ? 0 : rotation % addresses.length;
  return {
    code: responseCodes.noError,
    records: [...addresses.slice(start), ...addresses.slice(0, start)]
      .slice(0, addressesMax)
      .map((address) => ({ type: familyOf(address) === 4 ? "A" : "AAAA", address })),
    ttlSeconds,
  };
}

/** Whether the query asks for the address of a name without a dot. */
export function asksSingleLabelAddress({ name, type }: Query): boolean {
  return (
    (type === recordTypes.a || type === recordTypes.aaaa) && name !== "" && !name.includes(".")
  );
}

/** Whether the container is on internal networks only. */
export function isInternalOnly(zone: Zone): boolean {
  return zone.networks.length > 0 && zone.networks.every(({ internal }) => internal);
}

/** The address that a name for reverse lookups stands for (RFC 1035 §3.5, RFC 3596 §2.5). */
function reversedAddress(name: string): string | undefined {
  const labelsBefore = (suffix: string) => name.slice(0, -suffix.length).split(".").reverse();
  if (name.endsWith(reverseSuffix)) return labelsBefore(reverseSuffix).join(".");
  if (!/^([0-9a-f]\.){32}ip6\.arpa$/.test(name)) return undefined;
  return bigIntToIp(BigInt(`0x${labelsBefore(reverseSuffix6).join("")}`), 6);
}

function answerReverse(query: Query, zone: Zone, address: string): Answer | undefined {
  const target = zone.nameOf(address);
  if (target !== undefined) {
    const wantsPtr = query.type === recordTypes.ptr || query.type === recordTypes.any;
    return {
      code: responseCodes.noError,
      records: wantsPtr ? [{ type: "PTR", name: target }] : [],
      ttlSeconds,
    };
  }
  // Outside servers cannot know the cluster's addresses, and should not learn them from queries.
  const isInternal = zone.networks
    .flatMap((network) => [network, ...(network.ipam?.configs ?? [])])
    .some(({ subnet }) => subnet !== "" && cidrContains(parseCidr(subnet), address));
  return isInternal ? { code: responseCodes.nameError, records: [], ttlSeconds } : undefined;
}
