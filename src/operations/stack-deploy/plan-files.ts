import { hiddenValue } from "../../api/syntax/diff-values.ts";
import { type ChangedTexts, lostValues } from "../../api/syntax/variables/lost-values.ts";
import type { DryRunResponseJson } from "../../api/wire/dry-run.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { checkStackName } from "../../project/names.ts";
import { builtImageAnswers, heldImageLines } from "../../project/plan/database-images.ts";
import { withChangedSecrets } from "../../project/plan/file-versions.ts";
import { changesService, type StackPlan } from "../../project/plan/plan-stack.ts";
import { type BuiltStack, resolveChoices } from "../../project/plan/resolve-images.ts";
import { abbreviateNames, type Finding, valuesName } from "../../project/undo-checks/finding.ts";
import { parseChoice } from "../../project/values/values.ts";
import { checkNothingHidden } from "../../project/variables/hidden-texts.ts";
import { isDeployed, storedEntries } from "../../project/variables/stored-files.ts";
import type { BuildOutput } from "../deploy/build-images.ts";
import { type BuildOptions, buildImages } from "../deploy/build-images.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { clientFindings } from "../guard/client-findings.ts";
import { reviewFindings } from "../guard/review-findings.ts";
import { dryRun } from "../plan/dry-run.ts";
import { keptFileLines } from "../plan/kept-files.ts";
import { makePlan } from "../plan/make-plan.ts";
import { type ComposeFiles, readModel } from "../project/read-files.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import { listStackServices } from "../stacks/stack-state.ts";
import { readValuesIfAllowed, redactStoredValues } from "../stacks/stored-values.ts";

export interface PlanOptions extends BuildOptions, ChangeGuardFlags {
  readonly resolveImage: string;
  readonly build?: boolean;
  readonly prune?: boolean;
}

export interface PlannedStack extends BuiltStack {
  readonly stack: string;
  readonly plan: StackPlan;
  /** The user's answers to the change guard, and those that building an image implies. */
  readonly accept: readonly string[];
}

/** Reads compose files as Docker's `stack deploy` does, builds their images if asked to, and plans their deploy. */
export async function planFiles(
  session: OperationSession<BuildOutput>,
  stack: string,
  files: ComposeFiles,
  options: PlanOptions,
): Promise<PlannedStack> {
  checkStackName(stack);
  const resolveMode = parseChoice("--resolve-image", options.resolveImage, resolveChoices);
  // A file copied from redacted output may still contain the redaction placeholder.
  if (files.sources.some(({ text }) => text.includes(hiddenValue)))
    checkNothingHidden(
      files.sources,
      (await listStackServices(session, stack)).map(({ Spec }) => Spec),
    );
  const { model: read, warnings } = readModel(files, options.build ? "build" : "deploy");
  if (await redactStoredValues(session, stack))
    warnings.push(
      `this command does not read the stored variables of stack ${stack}; \`skep deploy\` does`,
    );
  for (const text of warnings) session.emit(warning(text));
  const built = options.build ? await buildImages(session, stack, read, options) : undefined;
  const { model, images } = built ?? { model: read, images: new Map() };
  const plan = await makePlan(session, stack, model, resolveMode, built?.images);
  for (const text of heldImageLines(stack, {}, plan.heldImages ?? [])) session.emit(warning(text));
  const accept = [...(options.accept ?? []), ...builtImageAnswers(stack, plan.services, images)];
  return { stack, plan, model, images, accept };
}

/** Asks the leader what the plan would change and where its tasks would run. Warns of the change guard's findings. */
export async function previewPlan(
  session: OperationSession,
  planned: PlannedStack,
  options: PlanOptions,
): Promise<{ readonly plan: StackPlan; readonly placement: DryRunResponseJson }> {
  const { stack, model, accept } = planned;
  const { prune = false } = options;
  const first = await dryRun(session, withChangedSecrets(planned.plan, []), prune);
  const { ChangedSecrets, KeptFiles, Findings = [] } = first;
  const plan = withChangedSecrets(planned.plan, ChangedSecrets, KeptFiles);
  const steps = plan.services.filter(changesService).map(({ name, spec, present }) => ({
    Name: name,
    Action: "update" as const,
    Spec: spec,
    ...(present && { PreviousSpec: present.Spec }),
  }));
  const undone = clientFindings(stack, await undoneValues(session, planned), steps, session.now());
  await reviewFindings(
    session,
    [...Findings, ...undone],
    { ...options, accept, dryRun: true },
    { noun: "deploy", setting: model.onUndo, readsFiles: true },
  );
  for (const line of keptFileLines(KeptFiles, plan)) session.emit(notice(line));
  // Only the leader can tell which secrets have changed, and the services that use those get new tasks.
  const isComplete = ChangedSecrets.length === 0 && !KeptFiles;
  return { plan, placement: isComplete ? first : await dryRun(session, plan, prune) };
}

/** `stack deploy` does not read the stored variables, so it may undo what `skep env` has done. */
export async function undoneValues(
  session: OperationSession,
  { stack, plan }: PlannedStack,
): Promise<Finding[]> {
  const textsOf = ({ TaskTemplate: { ContainerSpec } }: ServiceSpecJson) => [
    ...(ContainerSpec?.Env ?? []),
    JSON.stringify(ContainerSpec ?? ""),
  ];
  const changed = plan.services
    .filter(changesService)
    .flatMap(({ present, spec }): ChangedTexts[] =>
      present ? [[textsOf(present.Spec), textsOf(spec)]] : [],
    );
  const values = changed.length > 0 ? await readValuesIfAllowed(session, stack) : undefined;
  if (values === undefined) return [];
  const stored = storedEntries(values).filter(([name]) => !isDeployed(values, name));
  const lost = lostValues(changed, stored, values.Hidden);
  if (lost.length === 0) return [];
  const text = `this deploy does not read the stored variables, and would undo ${abbreviateNames(lost)}; use \`skep deploy\``;
  return [{ kind: "values", name: valuesName("store"), text }];
}
