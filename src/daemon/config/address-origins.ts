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
}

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

/** Detects replacements for node addresses that the host has lost. */
export function redetectAddresses(node: StoredAddresses, host: HostLinks): StoredAddresses {
  const { listenAddress, advertiseAddress, dataPathAddress } = node;
  const origins = node.origins ?? guessOrigins(node, host.interfaces);
  const { host: advertised, port } = splitHostPort(advertiseAddress, defaultSwarmPort);
  // A node that listens on one address cannot be reached at another.
  const isBound = (ip: string) => ip === hostOf(listenAddress);
  const follow = (ip: string, origin: AddressOrigin | undefined) =>
    isBound(ip) ? { ip, origin } : redetect(ip, origin, host);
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

// Stay on the same interface as long as it exists, because at boot a VPN may get its address before the network card.
function redetect(
  ip: string,
  origin: AddressOrigin | undefined,
  { interfaces, exists }: HostLinks,
) {
  if (origin === undefined) return { ip, origin };
  const isSameFamily = (address: string) => address.includes(":") === ip.includes(":");
  const addressesOn = (link: string) =>
    usableAddresses(interfaces[link]).flatMap(({ address }) =>
      isSameFamily(address) ? address : [],
    );
  const hostHasIp = linkWith(ip, interfaces) !== "";
  if (origin.named === "address") {
    const [next, ...more] = addressesOn(origin.link);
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
  const [next] = addressesOn(link);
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
