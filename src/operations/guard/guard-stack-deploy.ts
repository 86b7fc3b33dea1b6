import { certificateLabel } from "../../api/syntax/routes/certificate-label.ts";
import { type ChangedTexts, lostValues } from "../../api/syntax/variables/lost-values.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import {
  changesService,
  type ServiceStep,
  type StackPlan,
  specToSend,
} from "../../project/plan/plan-stack.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import { abbreviateNames, valuesName } from "../../project/undo-checks/finding.ts";
import { isDeployed, storedEntries } from "../../project/variables/stored-files.ts";
import type { OperationSession } from "../session.ts";
import { readValuesIfAllowed } from "../stacks/stored-values.ts";
import type { ChangeGuardFlags } from "./choose-action.ts";
import { clientFindings } from "./client-findings.ts";
import { afterReview, preflight, withoutReview } from "./guarded-writes.ts";
import { nameOf, reviewFindings } from "./review-findings.ts";

/**
 * Runs the change guard on a whole `stack deploy`. Checking each write would falsely flag a route that moves between
 * services. Resolves with the plan to apply and the request options for its writes.
 */
export async function guardStackDeploy(
  session: OperationSession,
  { stack, plan }: { readonly stack: string; readonly plan: StackPlan },
  flags: ChangeGuardFlags & { readonly prune?: boolean },
  setting: OnUndo | undefined,
): Promise<{ plan: StackPlan; extras: RequestExtras }> {
  const changed = plan.services.filter(changesService);
  const removed = flags.prune ? plan.orphans : [];
  const secrets = plan.secrets.filter(({ action }) => action !== "keep");
  // A label change may remove the certificate label.
  const touchesCertificates = secrets.some(
    ({ action, request }) => action === "labels" || certificateLabel in request.Labels,
  );
  const result =
    (changed.length + removed.length > 0 || touchesCertificates) &&
    (await preflight(session, {
      Services: changed.map(specToSend),
      RemovedServices: removed.map(({ ID }) => ID),
      Secrets: secrets.map(({ request }) => request),
    }));
  const refused = result ? result.Services.find(({ IsRefusalFinal }) => IsRefusalFinal) : undefined;
  // A dry run shows the refusal in its plan.
  if (refused && !flags.dryRun) throw new Error(`${refused.Refusal}\nnothing was deployed`);
  const findings = result ? (result.Findings ?? []) : [];
  const all = [...findings, ...(await undoneValueFindings(session, stack, changed))];
  await reviewFindings(session, all, flags, { noun: "deploy", setting, readsFiles: true });
  if (!result) return { plan, extras: withoutReview(session, flags) };
  // A refused service would abort the deploy halfway, in a state that the dry run has not checked.
  const isComplete = result.Services.every(({ Refusal }) => Refusal === "");
  const accept = [...(flags.accept ?? []), ...findings.map(nameOf)];
  return {
    plan,
    extras: isComplete
      ? afterReview(flags, findings)
      : withoutReview(session, { ...flags, accept }),
  };
}

// `stack deploy` does not read the store, so it would undo what `skep env` has done.
async function undoneValueFindings(
  session: OperationSession,
  stack: string,
  changed: readonly ServiceStep[],
): Promise<GuardFindingJson[]> {
  const values = changed.length > 0 ? await readValuesIfAllowed(session, stack) : undefined;
  if (values === undefined) return [];
  const textsOf = ({ TaskTemplate: { ContainerSpec } }: ServiceSpecJson) => [
    ...(ContainerSpec?.Env ?? []),
    JSON.stringify(ContainerSpec ?? ""),
  ];
  const lost = lostValues(
    changed.flatMap(({ present, spec }): ChangedTexts[] =>
      present ? [[textsOf(present.Spec), textsOf(spec)]] : [],
    ),
    storedEntries(values).filter(([name]) => !isDeployed(values, name)),
    values.Hidden,
  );
  if (lost.length === 0) return [];
  const text = `this deploy does not read the stored variables, and would undo ${abbreviateNames(lost)}; use \`skep deploy\``;
  const planned = changed.map(({ name, spec, present }) => ({
    Name: name,
    Action: "update" as const,
    Spec: spec,
    ...(present && { PreviousSpec: present.Spec }),
  }));
  const finding = { kind: "values" as const, name: valuesName("store"), text };
  return clientFindings(stack, [finding], planned, session.now());
}
