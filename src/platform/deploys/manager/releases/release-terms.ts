import type { Damage } from "../../../../gen/skep/Damage.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { isRollback } from "../../../../manager/orchestrator/update-status.ts";
import {
  hasSucceeded,
  isReleaseInProgress,
  type ReleaseView,
  releasesOf,
  stackOfSpec,
} from "../../../../model/releases.ts";

/** How a release (a deploy of a stack) relaxes the checks on one service's rolling update. */
export interface ReleaseTerms {
  readonly ignoresTraffic: boolean;
  /** How many slots were already broken before the release. */
  readonly damage: Damage | null | undefined;
}

/** The terms apply while the release is running, and while the service rolls back after it has failed. */
export function releaseTermsOf(view: ReleaseView, service: Service): ReleaseTerms | undefined {
  const [release] = releasesOf(view, stackOfSpec(service.spec));
  if (release === undefined || hasSucceeded(release)) return undefined;
  const step = release.steps.find(({ serviceId, begunAt }) => serviceId === service.id && begunAt);
  if (step === undefined || !(isReleaseInProgress(release) || isRollback(service)))
    return undefined;
  return { ignoresTraffic: Boolean(release.ignoresTraffic), damage: step.damage };
}

/** How many slots may be broken without the service being worse off than before. */
export function excusedSlots(damage: ReleaseTerms["damage"], slots: number): number {
  if (!damage) return 0;
  if (damage.working === 0) return slots;
  // No more may be broken than before, and as many must work as before, even if the service was scaled.
  return Math.max(0, Math.min(damage.broken, slots - damage.working));
}
