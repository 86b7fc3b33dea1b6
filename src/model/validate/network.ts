import { familyOf } from "../../base/cidr.ts";
import type { NetworkSpec } from "../../gen/skep/NetworkSpec.ts";
import { checkSize, invalid, unimplemented } from "../common-checks.ts";
import { isNodeDriver, isOverlay } from "../networks/network-drivers.ts";
import { checkIpv6Mtu, checkSubnetList, subnetsIn } from "../networks/subnets.ts";
import { checkDnsName } from "./annotations.ts";
import { checkIpamConfig } from "./subnet.ts";

const mtuOption = "com.docker.network.driver.mtu";

/** Validates a network. Throws INVALID_ARGUMENT, or UNIMPLEMENTED for unknown drivers. */
export function validateNetworkSpec(spec: NetworkSpec): void {
  checkDnsName("network", spec.annotations);
  checkSize(`network ${spec.annotations?.name}`, spec);
  const driver = spec.driver?.name ?? "";
  if (isNodeDriver(driver)) checkNodeNetwork(spec);
  else if (!isOverlay({ spec })) {
    throw unimplemented(`network driver "${driver}"`, "use overlay, macvlan, ipvlan or bridge");
  }
  checkNumberOptions(spec.driver?.options ?? {});
  const mtu = spec.driver?.options[mtuOption];
  if (spec.ipv6Enabled && mtu !== undefined) checkIpv6Mtu(Number(mtu));
  if (spec.ingress && (spec.attachable || spec.internal)) {
    throw invalid(
      "ingress",
      "the ingress network cannot be attachable or internal: leave out --attachable and --internal",
    );
  }
  const ipamDriver = spec.ipam?.driver?.name ?? "";
  if (ipamDriver !== "" && ipamDriver !== "default") {
    throw unimplemented(`ipam-driver "${ipamDriver}"`, "leave it out");
  }
  for (const config of spec.ipam?.configs ?? []) checkIpamConfig(config);
  const subnets = subnetsIn(spec.ipam);
  checkSubnetList(subnets, spec.ipv6Enabled);
  if (spec.ingress && subnets.filter((subnet) => familyOf(subnet) === 4).length > 1) {
    throw invalid("subnet", "the ingress network has one IPv4 subnet: give a single larger one");
  }
}

/**
 * The valid ranges of the overlay driver's options that are numbers. Every host must accept IPv4 packets of 576 bytes
 * (RFC 791), and the id of a VXLAN has 24 bits.
 */
const numberOptions: Readonly<Record<string, readonly [min: number, max: number]>> = {
  [mtuOption]: [576, 65_535],
  "com.docker.network.driver.overlay.vxlanid_list": [1, 0xff_ff_ff],
};

function checkNumberOptions(options: Readonly<Record<string, string>>): void {
  for (const [name, [min, max]] of Object.entries(numberOptions)) {
    for (const text of options[name]?.split(",") ?? []) {
      if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) continue;
      throw invalid(`network opt ${name}`, `"${text}" is not a whole number from ${min} to ${max}`);
    }
  }
}

function checkNodeNetwork({ driver, ingress, ipam }: NetworkSpec): void {
  const field = `network driver "${driver?.name}"`;
  if (ingress || driver?.options["encrypted"] !== undefined) {
    throw invalid(field, "only an overlay network can be encrypted, or be the ingress network");
  }
  if (ipam?.configs.some(({ subnet }) => subnet !== "")) {
    throw invalid(
      field,
      "all nodes would assign the same addresses: give each its own range with --config-only, and use --config-from here",
    );
  }
}
