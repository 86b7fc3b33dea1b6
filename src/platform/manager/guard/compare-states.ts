import { groupBy } from "../../../base/lists.ts";
import type { GuardFinding } from "../../../gen/skep/GuardFinding.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { adminFindings } from "./admin-findings.ts";
import { certificateFindings } from "./certificate-findings.ts";
import type { GuardedState } from "./guarded-state.ts";
import { siteFindings } from "./site-findings.ts";

/** Findings travel in headers, so further ones of a kind are only counted. */
const perKindMax = 5;

/** Pure: the harm that a change does. `view` gives the settings and the served certificates, which it leaves alone. */
export function compareStates(
  view: StoreView,
  before: GuardedState,
  after: GuardedState,
  nowMs: number,
): GuardFinding[] {
  const findings = [
    ...siteFindings(before.services, after.services, view.cluster()?.maintenance?.sites),
    ...certificateFindings(view, before, after, nowMs),
    ...adminFindings(before.users, after.users),
  ];
  return [...groupBy(findings, ({ kind }) => kind).values()].flatMap((ofKind) => {
    const [omitted, ...others] = ofKind.slice(perKindMax);
    if (omitted === undefined || others.length === 0) return ofKind;
    const text = `${others.length + 1} more findings of this kind are not listed`;
    return [...ofKind.slice(0, perKindMax), { ...omitted, text, advice: "" }];
  });
}
