import type { NetworkSpec } from "../../../../gen/skep/NetworkSpec.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";

/** Pure: the networks of a release after a change of variables: the `given` ones, and its own that a service still uses. */
export function withChangedNetworks(
  own: readonly { readonly id?: string; readonly spec: NetworkSpec | null }[],
  given: readonly NetworkSpec[],
  services: readonly Pick<ReleaseStep, "spec">[],
): NetworkSpec[] {
  const targets = services.flatMap(({ spec }) => spec?.task?.networks ?? []);
  const staying = own.flatMap(({ id, spec }) => {
    const name = spec?.annotations?.name;
    const isUsed = targets.some(({ target }) => target === id || target === name);
    const isGiven = given.some(({ annotations }) => annotations?.name === name);
    return spec && isUsed && !isGiven ? spec : [];
  });
  return [...staying, ...given];
}
