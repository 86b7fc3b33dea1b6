import { isIPv6 } from "node:net";
import { isPrivateAddress } from "../../../../../base/http/addresses.ts";

/** The result of probing one address of a host name on port 80. */
export type NameProbeResult =
  | { readonly address: string; readonly outcome: "cluster" }
  /** `detail` says what came instead of the cluster's answer. */
  | { readonly address: string; readonly outcome: "other" | "silent"; readonly detail: string };

/** Why an order for a name would fail. */
export interface AcmeOrderBlocker {
  readonly text: string;
  /** The CA may be able to reach the cluster anyway, so the order is only delayed briefly. */
  readonly isUnconfirmed: boolean;
}

const skipCommand = '"skep swarm acme set --skip-name-check"';

/** Checks the resolved addresses before probing. `needsPublic` means that the CA can only reach public addresses. */
export function evaluateNameAddresses(
  addresses: readonly string[],
  needsPublic: boolean,
): AcmeOrderBlocker | undefined {
  if (addresses.length === 0) {
    const text = "the name has no address in DNS: give it an A record for each node that serves it";
    return { text, isUnconfirmed: false };
  }
  if (!needsPublic || !addresses.every(isPrivateAddress)) return undefined;
  const cause = `the name has only private addresses, such as ${addresses[0]}, which the authority cannot reach`;
  return { text: `${cause}; if public DNS has others, run ${skipCommand}`, isUnconfirmed: false };
}

/** Checks the probe results. The CA may pick any address, so all of them must point to this cluster. */
export function evaluateNameProbes(
  results: readonly NameProbeResult[],
): AcmeOrderBlocker | undefined {
  const failed = results.filter((result) => result.outcome !== "cluster");
  const first = failed.find(({ outcome }) => outcome === "other") ?? failed[0];
  if (first === undefined) return undefined;
  const { address, outcome, detail } = first;
  const record = `correct the name's ${isIPv6(address) ? "AAAA" : "A"} record`;
  if (outcome === "other") {
    const cause = `the name leads to ${address}, where another server than this swarm's proxy answers on port 80 (${detail})`;
    return { text: `${cause}: ${record}, or free the port`, isUnconfirmed: false };
  }
  const cause = `the name leads to ${address}, which does not answer on port 80 (${detail})`;
  // One node being down must not block certificates for sites that other nodes still serve.
  if (failed.length < results.length) return { text: cause, isUnconfirmed: true };
  const remedy = `${record}, or open the port; if only the leader cannot reach it, run ${skipCommand}`;
  return { text: `${cause}: ${remedy}`, isUnconfirmed: false };
}
