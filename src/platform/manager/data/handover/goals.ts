import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { releasesOf } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** By the id of a service: the spec that it is going to get, or null if it is going to be removed. */
export type Goals = ReadonlyMap<string, ServiceSpec | null>;

/** Pure: the specs that the steps lead to. */
export function goalsAhead(steps: readonly ReleaseStep[]): Goals {
  const changing = steps.filter(({ action }) => action !== "STEP_KEEP");
  return new Map(changing.map(({ serviceId, spec }) => [serviceId, spec]));
}

/** Pure: the specs that a failed release goes back to. */
export function goalsBack(steps: readonly ReleaseStep[]): Goals {
  const begun = steps.filter(({ begunAt }) => begunAt !== null);
  return new Map(begun.map((step) => [step.serviceId, step.wasBarred ? null : step.before]));
}

/** Pure: those of the stack's release, while that is under way. */
export function goalsOf(view: StoreView, stack: string): Goals {
  const [release] = releasesOf(view, stack);
  if (release?.state === "RELEASE_DEPLOYING") return goalsAhead(release.steps);
  return goalsBack(release?.state === "RELEASE_UNDOING" ? release.steps : []);
}
