import { serviceLabels } from "../api/syntax/service-labels.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import { invalid } from "./common-checks.ts";

const label = serviceLabels.hostPaths;
const policies = ["pinned", "free"] as const;

/** Whether the user has chosen to pin the service to the node of its host paths, or to let it fail over. */
export function hostPathPolicyOf(spec: ServiceSpec | null): (typeof policies)[number] | undefined {
  return policies.find((policy) => policy === spec?.annotations?.labels[label]);
}

/** Throws INVALID_ARGUMENT for an unknown value. */
export function checkHostPathPolicy(spec: ServiceSpec): void {
  const value = spec.annotations?.labels[label];
  if (value !== undefined && hostPathPolicyOf(spec) === undefined)
    throw invalid(`value "${value}" (label ${label})`, `use ${policies.join(" or ")}`);
}
