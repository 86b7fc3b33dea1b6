import { accepts, findingName } from "../../../api/syntax/findings.ts";
import { field } from "../../../base/json-field.ts";
import { flagsText } from "../../../project/undo-checks/finding.ts";
import type { Loss } from "../../../project/undo-checks/rollback-losses.ts";
import { rollbackLosses, specsRetaining } from "../../../project/undo-checks/rollback-losses.ts";
import { chooseAction } from "../../guard/choose-action.ts";
import { fetchOnUndoSetting, onUndoSettingOf } from "../../guard/deployed-setting.ts";
import { choose, mayAsk } from "../../input/confirm.ts";
import type { RollbackPlan, RollbackRun } from "./rollback-run.ts";
import { dryRunRollback, withNetworkNames } from "./rollback-run.ts";

/**
 * Reports the secret rotations and manual changes that a rollback would undo. Resolves with a plan that preserves those
 * the user chooses to keep. Throws if the on-undo setting or the user refuses to lose the rest.
 */
export async function guardRollback(
  run: RollbackRun,
  initialPlan: RollbackPlan,
): Promise<RollbackPlan> {
  const { session, flags } = run;
  const plan = await replanToPreserve(run, initialPlan, ({ isRotation }) =>
    Boolean(flags.keepChanges || (flags.keepVariables && isRotation)),
  );
  const losses = lossesOf(run, plan);
  const lines = losses.map(({ text }) => text);
  const names = losses
    .map(({ Name }) => findingName("undo", Name))
    .filter((name) => !flags.accept?.some((answer) => accepts(answer, name)));
  if (names.length === 0) {
    for (const line of lines) session.warn(line);
    return plan;
  }
  const advice = `to keep that, add \`--keep-changes\`; to undo it, add ${flagsText("--accept", [...new Set(names)])}`;
  const canAsk = mayAsk(flags) && !flags.dryRun;
  const setting =
    (await fetchOnUndoSetting(session, run.stack, run.releases)) ??
    onUndoSettingOf(plan.dryRun.Release);
  // The prompt offers to keep the changes, so it takes the place of a refusal.
  const asksInstead = canAsk && setting !== "warn";
  const action = chooseAction({
    flags,
    setting: asksInstead ? "ask" : setting,
    canAsk,
    effect: "notice",
  });
  if (action === "refuse" && !flags.dryRun)
    throw new Error([...lines, `nothing was rolled back; ${advice}`].join("\n"));
  for (const line of lines) session.warn(line);
  if (action !== "ask") {
    if (action === "refuse") session.warn(`the rollback would be refused for that; ${advice}`);
    return plan;
  }
  const answer = await choose("Keep these changes, or undo them too? [keep/undo]", [
    "keep",
    "undo",
  ]);
  if (answer === "undo") return plan;
  return await guardRollback({ ...run, flags: { ...flags, keepChanges: true } }, plan);
}

// The changes that the plan would undo. Secrets in the request are rendered from current variables, so they can only
// lose a manual rotation.
function lossesOf({ releases }: RollbackRun, { dryRun, request }: RollbackPlan): Loss[] {
  const requestSecrets = request.Secrets?.map((secret) => field(secret, "Name")) ?? [];
  return (dryRun.Unchanged ? [] : rollbackLosses(releases, dryRun.Release)).filter(
    ({ Kind, Name, isByHand }) => isByHand || Kind !== "secret" || !requestSecrets.includes(Name),
  );
}

async function replanToPreserve(
  run: RollbackRun,
  plan: RollbackPlan,
  shouldPreserve: (loss: Loss) => boolean,
): Promise<RollbackPlan> {
  const losses = lossesOf(run, plan).filter(shouldPreserve);
  if (losses.length === 0) return plan;
  const { Services = [], Rollback } = plan.request;
  const { Release } = plan.dryRun;
  const specs = specsRetaining(losses, Release);
  const namesOf = (kind: string) => losses.flatMap(({ Kind, Name }) => (Kind === kind ? Name : []));
  return await dryRunRollback(run, plan.to, {
    ...plan.request,
    Services: [
      ...Services.filter(({ Spec }) => !specs.some(({ Name }) => Name === Spec.Name)),
      ...specs.map((spec) => ({ Spec: withNetworkNames(spec, Release) })),
    ],
    // Do not recreate services that were removed by hand.
    Untouched: losses.flatMap(({ Name, Fields }) => (Fields.includes("removed") ? Name : [])),
    Rollback: {
      ...Rollback,
      KeepSecrets: [...(Rollback?.KeepSecrets ?? []), ...namesOf("secret")],
      KeepConfigs: namesOf("config"),
      KeepChanges: run.flags.keepChanges ?? false,
    },
  });
}
