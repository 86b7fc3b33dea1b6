import { findingName } from "../../api/syntax/findings.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { specName } from "../object-name.ts";
import {
  blocksMetadata,
  cloudMetadataLabel,
  hasMetadataLabel,
  withMetadataLabelOf,
} from "./cloud-metadata.ts";

/**
 * Amends the spec that a rollback restores. Where that has no label, or the current one says "false", the current
 * access to the metadata service stays. The caller's rights must be checked against the result.
 */
export function keepMetadataAccess(
  spec: ServiceSpec,
  stored: Service,
  isAccepted: (finding: string) => boolean,
): { spec: ServiceSpec; warnings: string[] } {
  const isMeant = isAccepted(findingName("metadata", specName(spec)));
  const willBlock = blocksMetadata({ ...stored, spec });
  // A deployer could not bring the label back.
  if (willBlock === blocksMetadata(stored))
    return {
      spec: willBlock || hasMetadataLabel(spec) ? spec : withMetadataLabelOf(stored.spec, spec),
      warnings: [],
    };
  const [service, subject] = [`service ${specName(spec)}`, "the cloud's metadata service"];
  const advice = `an administrator can allow it with the container label ${cloudMetadataLabel}=true`;
  const restoresLabel = hasMetadataLabel(spec) && (willBlock || !hasMetadataLabel(stored.spec));
  // Restoring "true" needs an administrator, but restoring an access that had no label would not.
  if (restoresLabel || (isMeant && (willBlock || hasMetadataLabel(spec)))) {
    const effect = willBlock ? `loses ${subject}; ${advice}` : `can reach ${subject} again`;
    return { spec, warnings: [`${service} ${effect}`] };
  }
  const kept = willBlock
    ? `keeps its access to ${subject}, unlike the earlier version; the label ${cloudMetadataLabel}=false ends it`
    : `still cannot reach ${subject}, unlike the earlier version; ${advice}`;
  return { spec: withMetadataLabelOf(stored.spec, spec), warnings: [`${service} ${kept}`] };
}
