import { isPrivateAddress } from "../../base/http/addresses.ts";
import { fewNames } from "../../base/lists.ts";

/** What the doctor and `skep status` advise against clear traffic. */
export const encryptionRemedy =
  "install wireguard-tools and open 51820/udp on all nodes, then: skep swarm update --encrypted";

/**
 * Pure: says that these networks send clear text between nodes with these data path addresses. Undefined if there is
 * no network or only one address, or if all addresses are private.
 */
export function describeClearTraffic(
  networks: readonly string[],
  addresses: ReadonlySet<string>,
): string | undefined {
  const all = [...addresses].filter((address) => address !== "");
  const exposed = all.filter((address) => !isPrivateAddress(address));
  if (networks.length === 0 || all.length < 2 || exposed.length === 0) return undefined;
  const noun = networks.length === 1 ? "network" : "networks";
  return `the traffic of the ${noun} ${listed(networks)} is not encrypted, and travels between nodes over public addresses (${listed(exposed)})`;
}

/** Such as "a, b, c and 2 more". */
export function listed(names: readonly string[]): string {
  return fewNames(names.toSorted((a, b) => a.localeCompare(b)));
}
