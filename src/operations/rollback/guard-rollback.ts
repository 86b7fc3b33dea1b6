import { accepts, findingName } from "../../api/syntax/findings.ts";
import type { ManualChangeJson, ReleaseCreatedJson, ReleaseJson } from "../../api/wire/release.ts";
import { withFieldsOf } from "../../project/undo-checks/copy-fields.ts";
import { flagsText } from "../../project/undo-checks/finding.ts";
import {
  manualChangesSinceDeploy,
  undoneChanges,
  undoneText,
} from "../../project/undo-checks/manual-changes.ts";
import { chooseAction, type GuardAction, mayAsk } from "../guard/choose-action.ts";
import { fetchOnUndoSetting, onUndoSettingOf } from "../guard/deployed-setting.ts";
import { GuardRefusal } from "../guard/review-findings.ts";
import { type Message, warning } from "../session.ts";
import type { RollbackPlan, RollbackRun } from "./rollback-run.ts";
import { dryRunRollback, withNetworkNames } from "./rollback-run.ts";

/**
 * Reports the manual changes that a rollback would undo. Resolves with a plan that preserves those
 * the user chooses to keep. Throws if the on-undo setting or the user refuses to lose the rest.
 */
export async function guardRollback(
  run: RollbackRun,
  initialPlan: RollbackPlan,
): Promise<RollbackPlan> {
  const { session, flags } = run;
  const plan = flags.keepChanges ? await replanToPreserve(run, initialPlan) : initialPlan;
  const findings = lossesOf(run.releases, plan.dryRun).map((loss) => ({
    Kind: "undo",
    Name: findingName("undo", loss.Name),
    Stack: run.stack,
    Text: `this rollback ${undoneText(loss)}`,
    Advice: "",
  }));
  const open = findings.filter(
    ({ Name }) => !flags.accept?.some((answer) => accepts(answer, Name)),
  );
  const action = open.length === 0 ? "warn" : await chooseUndoAction(run, plan);
  const messages: Message[] = findings.map((finding) => ({
    ...warning(finding.Text),
    findings: [finding],
    needsAnswer: action === "refuse" && open.includes(finding),
  }));
  if (action === "refuse") {
    const names = [...new Set(open.map(({ Name }) => Name))];
    const advice = `to keep that, add \`--keep-changes\`; to undo it, add ${flagsText("--accept", names)}`;
    if (!flags.dryRun) throw new GuardRefusal(messages, "nothing was rolled back", advice);
    messages.push({
      ...warning(`the rollback would be refused for that; ${advice}`),
      needsAnswer: true,
    });
  }
  for (const message of messages) session.emit(message);
  if (action !== "ask") return plan;
  const question = "Keep these changes, or undo them too? [keep/undo]";
  if ((await session.choose?.(question, ["keep", "undo"])) === "undo") return plan;
  return await guardRollback({ ...run, flags: { ...flags, keepChanges: true } }, plan);
}

async function chooseUndoAction(run: RollbackRun, plan: RollbackPlan): Promise<GuardAction> {
  const { session, flags } = run;
  const canAsk = mayAsk(session, flags) && session.choose !== undefined && !flags.dryRun;
  const setting =
    (await fetchOnUndoSetting(session, run.stack, run.releases)) ??
    onUndoSettingOf(plan.dryRun.Release);
  // The prompt offers to keep the changes, so it takes the place of a refusal.
  const asksInstead = canAsk && setting !== "warn";
  return chooseAction({
    flags,
    setting: asksInstead ? "ask" : setting,
    canAsk,
    effect: "notice",
  });
}

/** The manual changes that the dry run of a rollback would undo. `releases` are sorted newest first. */
function lossesOf(
  releases: readonly ReleaseJson[],
  { Release, Unchanged }: ReleaseCreatedJson,
): ManualChangeJson[] {
  // The leader keeps secrets, unless the user has asked for the earlier ones.
  const changes = manualChangesSinceDeploy(releases).filter(({ Kind }) => Kind !== "secret");
  return Unchanged ? [] : undoneChanges(changes, Release);
}

async function replanToPreserve(run: RollbackRun, plan: RollbackPlan): Promise<RollbackPlan> {
  const losses = lossesOf(run.releases, plan.dryRun).filter(({ Kind }) => Kind === "service");
  if (losses.length === 0) return plan;
  const { Services = [], Rollback } = plan.request;
  const { Release } = plan.dryRun;
  const specs = Release.Services.flatMap(({ Name, Spec, PreviousSpec }) => {
    const fields = losses.flatMap((loss) => (loss.Name === Name ? loss.Fields : []));
    return Spec && PreviousSpec && fields.length > 0
      ? withFieldsOf(Spec, PreviousSpec, fields)
      : [];
  });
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
      Values: run.flags.restoreValues ? "restore" : "keep",
      KeepChanges: true,
    },
  });
}
