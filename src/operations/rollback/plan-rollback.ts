import type { ReleaseJson } from "../../api/wire/release.ts";
import { fewNames } from "../../base/lists.ts";
import { manualChangesSinceDeploy } from "../../project/undo-checks/manual-changes.ts";
import { changesText } from "../releases/release-texts.ts";
import { warning } from "../session.ts";
import { guardRollback } from "./guard-rollback.ts";
import type { RollbackPlan, RollbackRun } from "./rollback-run.ts";
import { dryRunRollback } from "./rollback-run.ts";
import { renderTodaysValues } from "./todays-values.ts";

/**
 * Chooses the target release and which current settings to preserve. Without `--to`, skips releases that would change
 * nothing. If none is left, the plan only records the rollback. Throws if the guard refuses.
 */
export async function planRollback(run: RollbackRun): Promise<RollbackPlan> {
  const { session, stack, releases, flags } = run;
  const first = await planFor(run, flags.to ?? 0);
  for (let candidate = first; ;) {
    const { plan, target, keptServices } = candidate;
    const { Release, Unchanged } = plan.dryRun;
    if (flags.to !== undefined || (!Unchanged && changesText(Release, false) !== "")) return plan;
    const earlier = releaseBefore(releases, { target, keptServices, isUnchanged: Unchanged });
    if (earlier === undefined) break;
    session.emit(
      warning(`a rollback to release ${target} would change nothing, so it goes further back`),
    );
    candidate = await planFor(run, earlier);
  }
  session.emit(
    warning(
      `the services already run what a rollback to release ${first.target} would restore, so none of them changes; to see the releases, run "skep stack history ${stack}"`,
    ),
  );
  return first.plan;
}

interface SkippedRelease {
  readonly target: number;
  /** Set if the leader kept services with data at their current images. The previous release does not name them. */
  readonly keptServices?: readonly string[] | undefined;
  /** The rollback would have the content of the current release. */
  readonly isUnchanged?: boolean;
}

/**
 * The release to try after one that would change nothing, or undefined if the rollback must not go further back. Throws
 * if only a kept image differs, because the services then do not run what the release has.
 */
export function releaseBefore(
  releases: readonly ReleaseJson[],
  { target, keptServices, isUnchanged }: SkippedRelease,
): number | undefined {
  if (keptServices)
    throw new Error(
      `the rollback would change nothing, because services with data keep their images${keptServices.length > 0 ? `: ${fewNames(keptServices)}` : ""}\nadd --allow-downgrade if the earlier image can read today's files\nif all versions of a service can, deploy it with the label skep.database=false`,
    );
  // Releases with `ChangedVariables` come from `skep env`, not from a deploy.
  const undoesDeploy = releases.some(
    ({ State, Number: number, ChangedVariables }) =>
      State === "deployed" && number > target && !ChangedVariables,
  );
  // The deploy was undone by hand. The user means this release, and an earlier one would be a surprise.
  if (!isUnchanged && undoesDeploy && manualChangesSinceDeploy(releases).length > 0)
    return undefined;
  return releases.find(({ State, Number: number }) => State === "deployed" && number < target)
    ?.Number;
}

async function planFor(run: RollbackRun, to: number) {
  const { session, stack, values, flags, releases } = run;
  const keeps = flags.keepVariables || flags.keepChanges;
  const Values = flags.restoreValues ? "restore" : keeps ? "keep" : "auto";
  const request = {
    Prune: flags.prune ? "all" : "released",
    Revision: values?.Revision,
    Rollback: { Values, ...(flags.allowDowngrade && { AllowDowngrade: true }) },
  } as const;
  const basePlan = await dryRunRollback(run, to, request);
  const { Release, SkipsDowngrade, KeptImages = [] } = basePlan.dryRun;
  const content =
    values && Values !== "restore" && (await renderTodaysValues(session, stack, to, request));
  const withValues = content ? await dryRunRollback(run, to, { ...request, ...content }) : basePlan;
  const plan = await guardRollback(run, withValues);
  // The request now pins the databases' current images, so the leader no longer warns about them. Report the first dry
  // run's warnings.
  if (SkipsDowngrade && !plan.dryRun.SkipsDowngrade)
    for (const text of basePlan.dryRun.Warnings)
      if (!plan.dryRun.Warnings.includes(text)) session.emit(warning(text));
  const targetRelease = releases.find(({ Number: number }) => number === to) ?? Release;
  return {
    plan,
    // If the target is itself a rollback, use the release whose content it has.
    target: targetRelease.RollbackTo ?? targetRelease.Number,
    keptServices: SkipsDowngrade ? KeptImages : undefined,
  };
}
