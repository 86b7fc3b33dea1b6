import { memoize } from "../../../../base/memoize.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { activeReleaseOf } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** Maps a service id to the spec that it will have once a release finishes, or to null if it will be removed. */
export type TargetSpecs = ReadonlyMap<string, ServiceSpec | null>;

/** The specs after all steps are deployed. */
export const deployTargetSpecs = memoize((steps: readonly ReleaseStep[]): TargetSpecs => {
  const changing = steps.filter(({ action }) => action !== "STEP_KEEP");
  return new Map(changing.map(({ serviceId, spec }) => [serviceId, spec]));
});

/** The specs after a failed release is undone. A service that a handover had blocked before it counts as removed. */
export function undoTargetSpecs(steps: readonly ReleaseStep[]): TargetSpecs {
  const begun = steps.filter(({ begunAt }) => begunAt !== null);
  return new Map(begun.map((step) => [step.serviceId, step.wasBarred ? null : step.before]));
}

/** The target specs of the stack's release in progress; empty if there is none. */
export function targetSpecsOf(view: StoreView, stack: string): TargetSpecs {
  const release = activeReleaseOf(view, stack);
  if (release?.state === "RELEASE_DEPLOYING") return deployTargetSpecs(release.steps);
  return undoTargetSpecs(release?.state === "RELEASE_UNDOING" ? release.steps : []);
}
