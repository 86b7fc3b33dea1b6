import type { ReleaseCreatedJson, ReleaseJson } from "../../api/wire/release.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";
import { reportUncheckedImages } from "../plan/unchecked-images.ts";
import { notice, warning } from "../session.ts";
import { withDelegatedLogins } from "../stacks/delegate-logins.ts";
import type { ReleaseSession } from "./events.ts";
import { followRelease } from "./follow-release.ts";
import { changesText } from "./release-texts.ts";
import { reportServing, type ServingCheckOptions } from "./serving.ts";
import { gracePeriodsOf, parseWaitTimeout, type ReleaseOptions } from "./submit.ts";

export interface ReleaseOutcome {
  /**
   * With "unchanged", `release` is the current one. "planned" ends a dry run, and "started" a detached one. "deployed"
   * means that some services are down, which were stopped or left out.
   */
  readonly state: "unchanged" | "planned" | "started" | "deployed" | "serving";
  readonly release: ReleaseJson;
}

interface Context extends Partial<Pick<ServingCheckOptions, "recentServices" | "untouched">> {
  readonly plan?: StackPlan;
}

/** Reports what the leader has answered to `submitRelease`, and waits until the release serves. Rejects if it fails. */
export async function awaitSubmitted(
  session: ReleaseSession,
  { Release: release, Unchanged, Warnings }: ReleaseCreatedJson,
  options: ReleaseOptions,
  { plan, untouched = [], recentServices }: Context = {},
): Promise<ReleaseOutcome> {
  const { dryRun, detach, quiet = false } = options;
  for (const text of Warnings) session.emit(warning(text));
  const hasChanges = !Unchanged && changesText(release, false) !== "";
  const looksSame = !hasChanges && (Unchanged || dryRun);
  // Do not claim "no changes" if a registry could not be asked for newer images.
  const hasUncheckedImages =
    looksSame && plan !== undefined && reportUncheckedImages(session, plan);
  session.emit({ kind: "submitted", release: Unchanged ? undefined : release });
  const graceMs = gracePeriodsOf(options);
  const check = {
    isUnchanged: Unchanged && !hasUncheckedImages,
    timeoutMs: dryRun || detach ? 0 : parseWaitTimeout(options) / 1e6,
    graceMs,
    untouched,
  };
  if (Unchanged) {
    await reportServing(session, release, { ...check, recentServices });
    return { state: "unchanged", release };
  }
  if (dryRun) {
    if (hasChanges) session.emit({ kind: "changes", release });
    else if (!hasUncheckedImages) {
      session.emit(notice("no changes"));
      session.emit(notice(`release ${release.Number} would only be recorded`));
    }
    return { state: "planned", release };
  }
  const { Stack, RollbackTo } = release;
  const title = `release ${release.Number} of stack ${Stack}${RollbackTo ? `, a rollback to ${RollbackTo}` : ""}`;
  if (!quiet || detach) session.emit(notice(`Deploying ${title}`));
  if (!quiet && hasChanges) session.emit({ kind: "changes", release });
  if (detach) return { state: "started", release };
  const ended = await withDelegatedLogins(session, release, () =>
    followRelease(session, release, quiet, graceMs, untouched),
  );
  const isServing = await reportServing(session, ended, check);
  return { state: isServing ? "serving" : "deployed", release: ended };
}
