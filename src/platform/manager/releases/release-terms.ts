import type { Damage } from "../../../gen/skep/Damage.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { isRollback } from "../../../manager/orchestrator/update-status.ts";
import {
  hasSucceeded,
  isUnderWay,
  type ReleaseView,
  releasesOf,
  stackOfSpec,
} from "../../../model/releases.ts";

/** What a release allows the update of one of its services. */
export interface ReleaseTerms {
  readonly ignoresTraffic: boolean;
  readonly damage: Damage | null | undefined;
}

/** Pure: they hold while the release is under way, and on the way back from its failure. */
export function releaseTermsOf(view: ReleaseView, service: Service): ReleaseTerms | undefined {
  const [release] = releasesOf(view, stackOfSpec(service.spec));
  if (release === undefined || hasSucceeded(release)) return undefined;
  const step = release.steps.find(({ serviceId, begunAt }) => serviceId === service.id && begunAt);
  if (step === undefined || !(isUnderWay(release) || isRollback(service))) return undefined;
  return { ignoresTraffic: Boolean(release.ignoresTraffic), damage: step.damage };
}

/** Pure: how many of its slots may be broken, so that the service is no worse than before. */
export function excusedSlots(damage: ReleaseTerms["damage"], slots: number): number {
  if (!damage) return 0;
  return damage.working === 0
    ? slots
    : Math.max(0, Math.min(damage.broken, slots - damage.working));
}
