import { addressOf, formatSubnet, ipToNumber, numberToIp, parseSubnet } from "../base/ip.ts";
import type { LocalSubnet } from "./local-state.ts";

/** The daemon's options for bridge networks. */
export interface BridgeDefaults {
  /** The address of published ports that name none; all addresses if undefined. */
  readonly hostIp?: string | undefined;
  /** The MTU of the default network, and the highest one of other bridges that name none. */
  readonly mtu?: number | undefined;
  /** Whether the containers on the default network are kept from each other. */
  readonly isolates?: boolean;
}

/** How the default network and the tasks' egress bridge share the subnet of `--bip`. */
export interface BipHalves {
  /** The whole subnet, with one half as its range; undefined if it is too small to be shared. */
  readonly bridge: LocalSubnet | undefined;
  readonly egress: string;
}

/** A smaller subnet would leave room for only a few tasks. */
const sharedPrefixMax = 27;

/** Pure: the driver options of the default network. */
export function defaultNetworkOptions({ isolates, mtu }: BridgeDefaults): Record<string, string> {
  return {
    ...(isolates && { "com.docker.network.bridge.enable_icc": "false" }),
    ...(mtu !== undefined && { "com.docker.network.driver.mtu": String(mtu) }),
  };
}

/**
 * Pure: the default network gets the half with the address that `bip` names, as its gateway. If that is no host's address,
 * as in 10.9.0.0/16, the egress bridge gets the first half, and so has the first address (decision 0063).
 */
export function splitBip(bip: string): BipHalves {
  const whole = parseSubnet(bip);
  if (whole.prefix > sharedPrefixMax) return { bridge: undefined, egress: formatSubnet(whole) };
  const size = whole.size / 2;
  const half = (base: number) => formatSubnet({ base, size, prefix: whole.prefix + 1 });
  const [lower, upper] = [whole.base, whole.base + size];
  const given = ipToNumber(addressOf(bip));
  const gateway = given === lower || given === upper + size - 1 ? upper + 1 : given;
  const [own, other] = gateway < upper ? [lower, upper] : [upper, lower];
  return {
    bridge: {
      subnet: formatSubnet(whole),
      gateway: numberToIp(gateway),
      ipRange: half(own),
      reserved: {},
    },
    egress: half(other),
  };
}
