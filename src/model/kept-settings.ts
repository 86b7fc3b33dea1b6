import { collectorCaLabel, collectorLabel } from "../api/syntax/log-collector.ts";
import {
  defaultSendersLabel,
  encryptedLabel,
  sendersLabel,
} from "../api/syntax/network-settings.ts";
import type { ClusterSpec } from "../gen/skep/ClusterSpec.ts";

const keptLabels = [
  encryptedLabel,
  sendersLabel,
  defaultSendersLabel,
  collectorLabel,
  collectorCaLabel,
];

/** Pure: some clients send a whole spec without the labels that they have read, which must not end a protection. */
export function withKeptSettings(
  spec: ClusterSpec,
  before: ClusterSpec | null | undefined,
): ClusterSpec {
  const kept = Object.entries(before?.annotations?.labels ?? {}).filter(([key]) =>
    keptLabels.includes(key),
  );
  if (kept.length === 0) return spec;
  const labels = { ...Object.fromEntries(kept), ...spec.annotations?.labels };
  return { ...spec, annotations: { name: "default", ...spec.annotations, labels } };
}
