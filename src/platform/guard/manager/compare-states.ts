import type { GuardFinding } from "../../../gen/skep/GuardFinding.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { adminFindings } from "./admin-findings.ts";
import { certificateFindings } from "./certificate-findings.ts";
import type { Finding } from "./finding.ts";
import type { GuardedState } from "./guarded-state.ts";
import { withLabelAnswers } from "./label-answers.ts";
import { portFindings } from "./port-findings.ts";
import { shareFindings } from "./share-findings.ts";
import { siteFindings } from "./site-findings.ts";

/** What the guard knows about a write, besides the states before and after it. */
export interface WriteFacts {
  readonly nowMs: number;
  readonly isRollback?: boolean;
  /** Findings that the caller has made from the request itself. */
  readonly findings?: readonly Finding[];
}

/**
 * The change guard: finds the effects of a change that its author may not intend, such as a site losing its login.
 * `view` supplies the settings and the served certificates, which the change does not affect.
 */
export function compareStates(
  view: StoreView,
  before: GuardedState,
  after: GuardedState,
  { nowMs, isRollback, findings: ofRequest = [] }: WriteFacts,
): GuardFinding[] {
  const findings = [
    ...ofRequest,
    ...siteFindings(before.services, after.services, {
      maintenance: view.cluster()?.maintenance?.sites,
      isRollback,
    }),
    ...certificateFindings(view, before, after, nowMs),
    ...portFindings(before.publishing, after.publishing, () => view.all("node")),
    ...adminFindings(before.users, after.users),
    ...(isRollback ? [] : shareFindings(view, before.previewUses, after.previewUses)),
  ];
  return withLabelAnswers(findings, before.answers, isRollback ? [] : after.answers, nowMs);
}
