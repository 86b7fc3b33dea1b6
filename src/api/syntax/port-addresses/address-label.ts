import { type ClusterError, invalidArgument } from "../../../base/errors.ts";
import { splitAddress } from "./address-text.ts";
import { readPortAddress } from "./port-address.ts";
import { addressesPerPortMax, type PortUse, portName } from "./port-uses.ts";

/** Docker's clients have no field for the address of a service's port, but they can set this label. */
export const addressLabel = "skep.host-ip";

/** An entry of the label. `hostIp` is undefined for "*", which stands for all addresses. */
export interface LabelledPorts {
  readonly hostIp: string | undefined;
  /** The range of published ports, inclusive. */
  readonly first: number;
  readonly last: number;
  readonly protocol: string;
}

/** Accessors that let the functions below work with any representation of a port. */
export interface PortShape<T> {
  readonly useOf: (port: T) => PortUse;
  readonly withHostIp: (port: T, hostIp: string) => T;
}

/** More entries are refused. */
const entriesMax = 256;

/** Reads a label such as "127.0.0.1:5432,[::1]:8000-8009,10.0.0.0/24:53/udp". Throws INVALID_ARGUMENT. */
export function readAddressLabel(labels: Readonly<Record<string, string>> = {}): LabelledPorts[] {
  const texts = (labels[addressLabel] ?? "").split(",").filter((text) => text.trim() !== "");
  if (texts.length > entriesMax) throw badLabel(`it may have at most ${entriesMax} entries`);
  return texts.map((text) => readEntry(text.trim()));
}

/** The labels without the entries that `isDropped` selects. */
export function withoutLabelledPorts(
  labels: Readonly<Record<string, string>>,
  isDropped: (entry: LabelledPorts) => boolean,
): Record<string, string> {
  const { [addressLabel]: label = "", ...others } = labels;
  const kept = label.split(",").filter((text) => text.trim() && !isDropped(readEntry(text.trim())));
  return kept.length > 0 ? { ...others, [addressLabel]: kept.join(",") } : others;
}

export function isLabelled(entry: LabelledPorts, { protocol, published }: PortUse): boolean {
  const isInRange = published >= entry.first && published <= entry.last;
  return isInRange && entry.protocol === protocol.toLowerCase();
}

/**
 * Expands each port into one entry per address that the label assigns to it. Throws INVALID_ARGUMENT if a port's own
 * address contradicts the label.
 */
export function withLabelledAddresses<T>(
  ports: readonly T[],
  entries: readonly LabelledPorts[],
  shape: PortShape<T>,
): T[] {
  return spreadPorts(ports, shape, (port) => {
    const use = shape.useOf(port);
    const addresses = entries.filter((entry) => isLabelled(entry, use)).map(({ hostIp }) => hostIp);
    if (addresses.length > addressesPerPortMax) {
      throw badLabel(`it gives port ${portName(use)} more than ${addressesPerPortMax} addresses`);
    }
    if (addresses.length > 0 && use.hostIp !== undefined && !addresses.includes(use.hostIp)) {
      throw badLabel(`it has another address than port ${portName(use)}: change one of the two`);
    }
    return addresses;
  });
}

/**
 * Expands each port into one entry per address; ports without addresses are unchanged. The results are deduplicated,
 * because a client that drops the address field sends such a port several times.
 */
export function spreadPorts<T>(
  ports: readonly T[],
  { withHostIp }: PortShape<T>,
  addressesOf: (port: T) => readonly (string | undefined)[],
): T[] {
  const seen = new Set<string>();
  return ports.flatMap((port) => {
    const addresses = addressesOf(port);
    if (addresses.length === 0) return [port];
    return addresses
      .map((hostIp) => (hostIp === undefined ? port : withHostIp(port, hostIp)))
      .filter((expanded) => {
        const key = JSON.stringify(expanded);
        if (seen.has(key)) return false;
        seen.add(key);
        return true;
      });
  });
}

function readEntry(text: string): LabelledPorts {
  const isWildcard = text.startsWith("*:");
  const { hostIp: addressText = "", rest } = isWildcard
    ? { rest: text.slice(2) }
    : splitAddress(text);
  const hostIp = readPortAddress(addressText);
  const [, from, to = from, protocol = "tcp"] =
    /^(\d+)(?:-(\d+))?(?:\/(tcp|udp|sctp))?$/.exec(rest) ?? [];
  const [first, last] = [Number(from), Number(to)];
  const hasValidAddress = isWildcard || hostIp !== undefined;
  const hasValidRange = first >= 1 && first <= last && last <= 65_535;
  if (hasValidAddress && hasValidRange) return { hostIp, first, last, protocol };
  throw badLabel(
    `"${text}" must be an address and a published port, such as 127.0.0.1:5432, [::1]:5432, 10.0.0.0/24:53/udp or *:80`,
  );
}

function badLabel(problem: string): ClusterError {
  return invalidArgument(`invalid label ${addressLabel}: ${problem}`);
}
