import type { NetworkSpec } from "../../../gen/skep/NetworkSpec.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";

/**
 * A release's networks after a change of variables: the requested ones, plus existing ones that a service still uses.
 */
export function withChangedNetworks(
  existing: readonly { readonly id?: string; readonly spec: NetworkSpec | null }[],
  requested: readonly NetworkSpec[],
  services: readonly Pick<ReleaseStep, "spec">[],
): NetworkSpec[] {
  const targets = services.flatMap(({ spec }) => spec?.task?.networks ?? []);
  const staying = existing.flatMap(({ id, spec }) => {
    const name = spec?.annotations?.name;
    const isUsed = targets.some(({ target }) => target === id || target === name);
    const isRequested = requested.some(({ annotations }) => annotations?.name === name);
    return spec && isUsed && !isRequested ? spec : [];
  });
  return [...staying, ...requested];
}
