import { collectorCaLabel, collectorLabel } from "../api/syntax/log-collector.ts";
import {
  defaultEncryptedLabel,
  defaultSendersLabel,
  encryptedLabel,
  isEncryptionSetIn,
  sendersLabel,
} from "../api/syntax/network-settings.ts";
import type { ClusterSpec } from "../gen/skep/ClusterSpec.ts";

const preservedLabels = [
  encryptedLabel,
  sendersLabel,
  defaultSendersLabel,
  collectorLabel,
  collectorCaLabel,
];

/**
 * Carries security-related labels over from the previous cluster spec. Some clients drop labels when they send back a
 * whole spec, which must not disable a protection such as encryption.
 */
export function withPreservedSettings(
  spec: ClusterSpec,
  before: ClusterSpec | null | undefined,
): ClusterSpec {
  // Once a client has set the encryption, it is no longer a default.
  const isEncryptionSet = isEncryptionSetIn(spec.annotations?.labels);
  const preserved = Object.entries(before?.annotations?.labels ?? {}).filter(([key]) =>
    key === defaultEncryptedLabel ? !isEncryptionSet : preservedLabels.includes(key),
  );
  if (preserved.length === 0) return spec;
  const labels = { ...Object.fromEntries(preserved), ...spec.annotations?.labels };
  return { ...spec, annotations: { name: "default", ...spec.annotations, labels } };
}
