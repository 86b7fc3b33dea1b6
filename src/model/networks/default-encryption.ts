import {
  defaultEncryptedLabel,
  encryptedLabel,
  plainInitCommand,
} from "../../api/syntax/network-settings.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { isPrivateAddress } from "../../base/http/addresses.ts";
import type { ClusterSpec } from "../../gen/skep/ClusterSpec.ts";
import { encryptsAll, isEncryptionDecided } from "./network-settings.ts";
import { encryptionChoice } from "./unencrypted-traffic.ts";

/** What the first node of a swarm knows about its host. */
export interface FirstHost {
  readonly dataPathAddress: string;
  /** Why the host cannot run the tunnel, with the remedy; "" if it can. */
  readonly blocker: string;
  readonly hasKernelWireguard: boolean;
}

/**
 * The spec of a new swarm whose creator has not turned encryption off. It stays unencrypted, with a warning, only at a
 * private address on a kernel without WireGuard. Throws FAILED_PRECONDITION if another host cannot encrypt.
 */
export function planEncryption(
  spec: ClusterSpec,
  { dataPathAddress, blocker, hasKernelWireguard }: FirstHost,
): { readonly spec: ClusterSpec; readonly warning?: string } {
  const isRequested = encryptsAll(spec);
  if (blocker === "") {
    if (isRequested) return { spec };
    const defaults = { [encryptedLabel]: "true", [defaultEncryptedLabel]: "true" };
    const labels = { ...spec.annotations?.labels, ...defaults };
    return { spec: { ...spec, annotations: { name: "default", ...spec.annotations, labels } } };
  }
  if (!isRequested && !hasKernelWireguard && isPrivateAddress(dataPathAddress)) {
    const warning = `the traffic between the nodes of this swarm is not encrypted, because ${blocker}; then run "skep swarm update --encrypted"`;
    return { spec, warning };
  }
  throw failedPrecondition(
    `the nodes of an encrypted swarm need WireGuard, but on this host ${blocker}; or, to send the traffic between nodes as plain text, repeat this with "${plainInitCommand}"`,
  );
}

/** Throws FAILED_PRECONDITION if a node with this address would send plain text in public, which nobody has chosen. */
export function checkJoiningAddress(spec: ClusterSpec | null, dataPathAddress: string): void {
  if (isEncryptionDecided(spec) || isPrivateAddress(dataPathAddress)) return;
  throw failedPrecondition(
    `this node has the public address ${dataPathAddress}, and the swarm does not encrypt the traffic between its nodes; join with a private --data-path-addr, or first decide on a manager; ${encryptionChoice}`,
  );
}
