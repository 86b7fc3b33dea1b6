import {
  type Cidr,
  cidrContains,
  cidrsOverlap,
  formatCidr,
  hostAddresses,
  ipToBigInt,
  parseCidr,
} from "../../base/cidr.ts";
import { errorMessage } from "../../base/errors.ts";
import { addressOf } from "../../base/ip.ts";
import type { IpamConfig } from "../../gen/skep/IpamConfig.ts";
import { invalid } from "../common-checks.ts";
import { hasSpecialAddresses } from "../networks/subnets.ts";

/**
 * The smallest subnet has eight addresses, as in Docker's address pools. With IPv4, five of them are free for nodes and
 * tasks: the others are the network's, the gateway's and the broadcast address.
 */
const prefixMax = { 4: 29, 6: 125 } as const;

/** Validates one subnet of an overlay network, with its range and addresses. Throws INVALID_ARGUMENT. */
export function checkIpamConfig(config: IpamConfig): void {
  if (config.subnet === "") {
    if (config.gateway !== "" || config.range !== "") {
      throw invalid("subnet", "a gateway or ip-range needs the subnet it is in");
    }
    return;
  }
  const subnet = readSubnet("subnet", config.subnet);
  const field = `subnet ${config.subnet}`;
  if (subnet.prefix > prefixMax[subnet.family]) {
    throw invalid(field, `it is too small: give a /${prefixMax[subnet.family]} or larger`);
  }
  if (ipToBigInt(addressOf(config.subnet)) !== subnet.first) {
    throw invalid(field, `its address has host bits set: write ${formatCidr(subnet)}`);
  }
  if (hasSpecialAddresses(subnet))
    throw invalid(field, "no host can have these addresses: use a private range");
  const range = config.range === "" ? subnet : readSubnet("ip-range", config.range);
  if (range.prefix < subnet.prefix || !cidrsOverlap(range, subnet)) {
    throw invalid(`ip-range ${config.range}`, `it is not within ${config.subnet}`);
  }
  for (const [name, address] of [
    ["gateway", config.gateway] as const,
    ...Object.entries(config.reserved),
  ]) {
    if (address !== "" && !cidrContains(subnet, address)) {
      throw invalid(`${name} ${address}`, `it is not an address within ${config.subnet}`);
    }
  }
  if (config.gateway !== "" && !cidrContains(hostAddresses(subnet), config.gateway)) {
    throw invalid(
      `gateway ${config.gateway}`,
      `it is the first or last address of ${config.subnet}, which no host can have`,
    );
  }
}

function readSubnet(field: string, text: string): Cidr {
  try {
    return parseCidr(text);
  } catch (error) {
    throw invalid(field, errorMessage(error), error);
  }
}
