import { canonicalIp, formatHostPort, splitHostPort } from "../../base/ip.ts";
import { defaultSwarmPort } from "../../model/defaults.ts";
import { linkWith } from "../../overlay/state/underlay.ts";
import {
  type ChosenAddresses,
  type Interfaces,
  isWildcard,
  ownAddresses,
  type RequestedAddresses,
  usableAddresses,
} from "./addresses.ts";

/** How a node address was chosen. An address that the host never had, such as one behind NAT, has no origin. */
export interface AddressOrigin {
  /** The interface that had the address. */
  readonly link: string;
  /** What the user specified: nothing, the interface, or the address itself. */
  readonly named: "nothing" | "link" | "address";
  /**
   * Set if an explicit address is the only one of its family on the interface, so that any successor there is
   * unambiguous. Other explicit addresses are never changed.
   */
  readonly isSole?: true;
  /** The addresses that the node left because its host had lost them, oldest first. It returns to the first it can. */
  readonly former?: readonly FormerAddress[];
}

interface FormerAddress {
  readonly ip: string;
  readonly link: string;
}

export interface AddressOrigins {
  readonly advertise?: AddressOrigin | undefined;
  readonly dataPath?: AddressOrigin | undefined;
}

/** The addresses of a node, with their origins if those are known. */
export interface StoredAddresses extends ChosenAddresses {
  readonly origins?: AddressOrigins | undefined;
}

/** The host's current network interfaces. `interfaces` omits those that are down or have no address. */
export interface HostLinks {
  readonly interfaces: Interfaces;
  readonly exists: (link: string) => boolean;
  /** Whether an address is one of the swarm's floating addresses, which a node never takes as its own. */
  readonly isFloating?: (ip: string) => boolean;
}

/** Beyond this many former addresses, the second oldest is forgotten. The oldest is the one that the node joined with. */
const formerMax = 8;

/** The origins of addresses that have just been chosen. */
export function originsOf(
  requested: RequestedAddresses,
  { listenAddress, advertiseAddress, dataPathAddress }: ChosenAddresses,
  interfaces: Interfaces,
): AddressOrigins {
  const origin = (ip: string, named: AddressOrigin["named"]) => {
    const link = linkWith(ip, interfaces);
    return link === "" ? undefined : { link, named };
  };
  // A node that listens on one address cannot be reached at another.
  const listensOnAll = isWildcard(hostOf(listenAddress));
  const advertise = origin(
    hostOf(advertiseAddress),
    listensOnAll ? namedBy(requested.advertise) : "address",
  );
  const dataPathFollowsAdvertise = requested.dataPath === "";
  return {
    advertise,
    dataPath: dataPathFollowsAdvertise
      ? advertise
      : origin(dataPathAddress, namedBy(requested.dataPath)),
  };
}

/** Detects replacements for node addresses that the host has lost, and returns to those that it has got back. */
export function redetectAddresses(node: StoredAddresses, host: HostLinks): StoredAddresses {
  const { listenAddress, advertiseAddress, dataPathAddress } = node;
  const origins = node.origins ?? guessOrigins(node, host.interfaces);
  const { host: advertised, port } = splitHostPort(advertiseAddress, defaultSwarmPort);
  // A node that listens on one address cannot be reached at another.
  const isBound = (ip: string) => ip === hostOf(listenAddress);
  const follow = (ip: string, origin: AddressOrigin | undefined) =>
    isBound(ip) || origin === undefined ? { ip, origin } : nextAddress(ip, origin, host);
  const advertise = follow(advertised, origins?.advertise);
  const dataPath = follow(dataPathAddress, origins?.dataPath);
  return {
    listenAddress,
    advertiseAddress: formatHostPort(advertise.ip, port),
    dataPathAddress: dataPath.ip,
    origins: origins && { advertise: advertise.origin, dataPath: dataPath.origin },
  };
}

/** The node's addresses that its host once had, and has no longer. */
export function lostAddresses(node: StoredAddresses, interfaces: Interfaces): string[] {
  const hostAddresses = [
    ...(node.origins?.advertise ? [hostOf(node.advertiseAddress)] : []),
    ...(node.origins?.dataPath ? [node.dataPathAddress] : []),
  ];
  return [...new Set(hostAddresses)].filter((ip) => linkWith(ip, interfaces) === "");
}

function nextAddress(
  ip: string,
  { former: stored = [], ...origin }: AddressOrigin,
  { interfaces: all, exists, isFloating = () => false }: HostLinks,
): { readonly ip: string; readonly origin: AddressOrigin } {
  const interfaces = Object.fromEntries(
    Object.entries(all).map(([link, entries]) => [
      link,
      entries?.filter(({ address }) => !isFloating(address)),
    ]),
  );
  const former = stored.filter((address) => !isFloating(address.ip));
  const withFormer = (next: AddressOrigin, addresses: readonly FormerAddress[]) =>
    addresses.length === 0 ? next : { ...next, former: addresses };
  for (const [at, left] of former.entries()) {
    // An interface that was missing, and was taken for renamed, may come back with another address.
    const [successor] = left.link === origin.link ? [] : addressesOn(left.link, ip, interfaces);
    const own = linkWith(left.ip, interfaces) === "" ? successor : left.ip;
    if (own !== undefined)
      return { ip: own, origin: withFormer({ ...origin, link: left.link }, former.slice(0, at)) };
  }
  const next = redetect(ip, origin, { interfaces, exists });
  if (next.ip !== ip && !isFloating(ip)) former.push({ ip, link: origin.link });
  if (former.length > formerMax) former.splice(1, 1);
  return { ip: next.ip, origin: withFormer(next.origin, former) };
}

/** The usable addresses of a link that are of the same family as `ip`. */
function addressesOn(link: string, ip: string, interfaces: Interfaces): string[] {
  return usableAddresses(interfaces[link])
    .map(({ address }) => address)
    .filter((address) => address.includes(":") === ip.includes(":"));
}

// Stay on the same interface as long as it exists, because at boot a VPN may get its address before the network card.
function redetect(
  ip: string,
  origin: AddressOrigin,
  { interfaces, exists }: HostLinks,
): { readonly ip: string; readonly origin: AddressOrigin } {
  const hostHasIp = linkWith(ip, interfaces) !== "";
  if (origin.named === "address") {
    const [next, ...more] = addressesOn(origin.link, ip, interfaces);
    const { link, named } = origin;
    if (hostHasIp) {
      const isSole = next === ip && more.length === 0;
      return { ip, origin: isSole ? { link, named, isSole } : { link, named } };
    }
    return { ip: origin.isSole && more.length === 0 ? (next ?? ip) : ip, origin };
  }
  if (hostHasIp) return { ip, origin };
  const all = ownAddresses(interfaces);
  // If an auto-detected interface is gone and the host has a single address, assume that the interface was renamed.
  const isRenamed = origin.named === "nothing" && !exists(origin.link) && all.length === 1;
  const link = (isRenamed && all[0]?.name) || origin.link;
  const [next] = addressesOn(link, ip, interfaces);
  return next === undefined ? { ip, origin } : { ip: next, origin: { ...origin, link } };
}

/**
 * Infers origins when none are stored. An address counts as auto-detected if detection would choose it now. Returns
 * undefined until the host has the address.
 */
function guessOrigins(node: StoredAddresses, interfaces: Interfaces): AddressOrigins | undefined {
  const advertised = hostOf(node.advertiseAddress);
  if (linkWith(advertised, interfaces) === "") return undefined;
  const candidates = ownAddresses(interfaces);
  const isOnlyAddress = candidates.length === 1 && candidates[0]?.address === advertised;
  // Reconstruct what the user would have requested. "" leaves the choice to the daemon.
  const advertise = isOnlyAddress ? "" : advertised;
  const dataPath = node.dataPathAddress === advertised ? "" : node.dataPathAddress;
  return originsOf({ advertise, listen: "", dataPath }, node, interfaces);
}

function namedBy(text: string): AddressOrigin["named"] {
  if (text === "") return "nothing";
  return canonicalIp(hostOf(text)) === undefined ? "link" : "address";
}

function hostOf(address: string): string {
  return splitHostPort(address, defaultSwarmPort).host;
}
