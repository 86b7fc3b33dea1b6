import {
  defaultSendersLabel,
  encryptedIn,
  encryptedLabel,
  isEncryptionSetIn,
  parseSenders,
  sendersLabel,
} from "../../api/syntax/network-settings.ts";
import { invalidArgument } from "../../base/errors.ts";
import type { ClusterSpec } from "../../gen/skep/ClusterSpec.ts";

type Spec = ClusterSpec | null | undefined;

/** Whether all overlay networks of the swarm should be encrypted. */
export function encryptsAll(spec: Spec): boolean {
  return encryptedIn(spec?.annotations?.labels) === "true";
}

/** Whether somebody has decided for or against encryption. A swarm without a decision is not encrypted. */
export function isEncryptionDecided(spec: Spec): boolean {
  return isEncryptionSetIn(spec?.annotations?.labels);
}

/** The subnets that may send VXLAN packets besides the nodes. Only an earlier version can have stored a malformed label. */
export function sendersOf(spec: Spec): "any" | string[] {
  try {
    return readSenders(spec);
  } catch {
    return "any";
  }
}

/** Throws INVALID_ARGUMENT. */
export function checkNetworkSettings(spec: ClusterSpec): void {
  readSenders(spec);
  if (["true", "false"].includes(encryptedIn(spec.annotations?.labels))) return;
  throw invalidArgument(`label ${encryptedLabel}: give true or false`);
}

function readSenders(spec: Spec): "any" | string[] {
  const labels = spec?.annotations?.labels ?? {};
  const text = labels[sendersLabel] ?? labels[defaultSendersLabel] ?? "any";
  return parseSenders(text, `data-path-from (label ${sendersLabel})`);
}
