import { isPrivateAddress } from "../../base/http/addresses.ts";
import { fewNames } from "../../base/lists.ts";

/** How to encrypt a swarm that exists. */
export const encryptionRemedy =
  'install wireguard-tools and open 51820/udp on all nodes, then run "skep swarm update --encrypted"';

/** The two ways to decide on the encryption of a swarm with public addresses. */
export const encryptionChoice = `${encryptionRemedy}; or, to keep sending plain text, run "skep swarm update --encrypted=false"`;

/**
 * Builds a warning that these networks send plaintext over public data path addresses. Undefined if there are no
 * networks, only one address, or only private addresses.
 */
export function describeUnencryptedTraffic(
  networks: readonly string[],
  addresses: ReadonlySet<string>,
): string | undefined {
  const all = [...addresses].filter((address) => address !== "");
  const exposed = all.filter((address) => !isPrivateAddress(address));
  if (networks.length === 0 || all.length < 2 || exposed.length === 0) return undefined;
  const noun = networks.length === 1 ? "network" : "networks";
  return `the traffic of the ${noun} ${sortedNameList(networks)} is not encrypted, and travels between nodes over public addresses (${sortedNameList(exposed)})`;
}

/** Such as "a, b, c and 2 more". */
export function sortedNameList(names: readonly string[]): string {
  return fewNames(names.toSorted((a, b) => a.localeCompare(b)));
}
