import { serviceLabels } from "../api/syntax/service-labels.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import { invalid } from "./common-checks.ts";
import { isReplicated } from "./service-mode.ts";

const label = serviceLabels.rebalance;
const values = ["auto", "manual"];

export function rebalancesItself(spec: ServiceSpec | null): boolean {
  return spec?.annotations?.labels[label] === "auto";
}

/** Throws INVALID_ARGUMENT for an unknown value, and for "auto" on a service that is not replicated. */
export function checkRebalance(spec: ServiceSpec): void {
  const value = spec.annotations?.labels[label];
  if (value === undefined) return;
  if (!values.includes(value)) {
    throw invalid(`rebalance "${value}" (label ${label})`, `use ${values.join(" or ")}`);
  }
  if (value === "auto" && !isReplicated({ spec })) {
    throw invalid(
      `rebalance (label ${label})`,
      "only a replicated service can be rebalanced: leave it out",
    );
  }
}
