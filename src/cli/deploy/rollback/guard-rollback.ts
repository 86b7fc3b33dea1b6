import { firstVersion } from "../../../api/syntax/older-versions/first-versions.ts";
import { field } from "../../../base/json-field.ts";
import type { Loss } from "../../../project/undoing/rollback-losses.ts";
import { rollbackLosses, specsRetaining } from "../../../project/undoing/rollback-losses.ts";
import { chooseAction } from "../../guard/choose-action.ts";
import { deployedSetting, settingOf } from "../../guard/deployed-setting.ts";
import { choose, mayAsk } from "../../input/confirm.ts";
import type { RollbackPlan, RollbackRun } from "./rollback-run.ts";
import { tryRollback, withNetworkNames } from "./rollback-run.ts";

const advice = "add --keep-changes to keep that, or --on-undo warn to undo it";

/**
 * Names the rotated secrets and changes by hand that a rollback would undo. Resolves with the plan that keeps those
 * that the user wants kept. Throws if the project or the user refuses the rest.
 */
export async function guardRollback(run: RollbackRun, given: RollbackPlan): Promise<RollbackPlan> {
  const { session, flags } = run;
  const plan = await retaining(run, given, ({ isRotation }) =>
    Boolean(flags.keepChanges || (flags.keepVariables && isRotation)),
  );
  const lines = lossesOf(run, plan).map(({ text }) => text);
  if (lines.length === 0) return plan;
  if (flags.keepChanges) throw cannotKeep(lines);
  const canAsk = mayAsk(flags) && !flags.dryRun;
  const action = chooseAction({
    flag: flags.onUndo,
    setting:
      (await deployedSetting(session, run.stack, run.releases)) ?? settingOf(plan.dryRun.Release),
    canAsk,
    // The question offers to keep the changes, so they are only lost on request.
    isRequested: canAsk,
  });
  if (action === "refuse" && !flags.dryRun)
    throw new Error([...lines, `nothing was rolled back; ${advice}`].join("\n"));
  for (const line of lines) session.warn(line);
  if (action !== "ask") {
    if (action === "refuse") session.warn(`the rollback would be refused for that; ${advice}`);
    return plan;
  }
  if (
    (await choose("Keep these changes, or undo them too? [keep/undo]", ["keep", "undo"])) === "undo"
  )
    return plan;
  return await guardRollback({ ...run, flags: { ...flags, keepChanges: true } }, plan);
}

function cannotKeep(lines: readonly string[]): Error {
  const reason = `keeping that needs Skep ${firstVersion("rollback-options")} or later on all managers`;
  return new Error([...lines, `nothing was rolled back; ${reason}`].join("\n"));
}

// A secret of the request gets today's variables, so only a rotation by hand can be lost in it.
function lossesOf({ releases }: RollbackRun, { dryRun, request }: RollbackPlan): Loss[] {
  const given = request.Secrets?.map((secret) => field(secret, "Name")) ?? [];
  return (dryRun.Unchanged ? [] : rollbackLosses(releases, dryRun.Release)).filter(
    ({ Kind, Name, isByHand }) => isByHand || Kind !== "secret" || !given.includes(Name),
  );
}

async function retaining(
  run: RollbackRun,
  plan: RollbackPlan,
  isWanted: (loss: Loss) => boolean,
): Promise<RollbackPlan> {
  const losses = lossesOf(run, plan).filter(isWanted);
  if (losses.length === 0) return plan;
  const { Services = [], Rollback } = plan.request;
  const { Release } = plan.dryRun;
  const specs = specsRetaining(losses, Release);
  const namesOf = (kind: string) => losses.flatMap(({ Kind, Name }) => (Kind === kind ? Name : []));
  return await tryRollback(run, plan.to, {
    ...plan.request,
    Services: [
      ...Services.filter(({ Spec }) => !specs.some(({ Name }) => Name === Spec.Name)),
      ...specs.map((spec) => ({ Spec: withNetworkNames(spec, Release) })),
    ],
    Untouched: losses.flatMap(({ Name, Fields }) => (Fields.includes("removed") ? Name : [])),
    Rollback: {
      ...Rollback,
      KeepSecrets: [...(Rollback?.KeepSecrets ?? []), ...namesOf("secret")],
      KeepConfigs: namesOf("config"),
      KeepChanges: run.flags.keepChanges ?? false,
    },
  });
}
