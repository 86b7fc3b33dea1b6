import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { requireSkepd } from "../../client/connection/require-skepd.ts";
import { openNetworkErrors } from "../../project/plan/open-networks.ts";
import { missingExternals, planStack, type StackPlan } from "../../project/plan/plan-stack.ts";
import type { DeployedService } from "../../project/plan/planned-database.ts";
import { serviceSpecs, withUpSteps } from "../../project/plan/present-services.ts";
import {
  type BuiltImage,
  type BuiltStack,
  imageChoices,
  imageOf,
  type ResolveImage,
} from "../../project/plan/resolve-images.ts";
import { checkImageNames } from "../../project/schema/invalid-images.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { checkDroppedEntries } from "../../project/specs/dropped-entries.ts";
import { patchedSpecs } from "../../project/variables/recorded/patch-spec.ts";
import type { OperationSession } from "../session.ts";
import { readState } from "../stacks/stack-state.ts";
import { warnOfMissingVolumes } from "./external-volumes.ts";
import { withFailedJobs } from "./failed-jobs.ts";
import { resolveImages } from "./look-up-images.ts";
import { withholdPrivileges } from "./withhold.ts";

/** The baseline against which a change of variables is planned. */
export interface VariableChangeBaseline {
  /**
   * The same compose files rendered with other values, first with the deployed ones. Only differences from these are
   * applied to the services.
   */
  readonly models: readonly StackModel[];
  /** The names of the changed variables. */
  readonly changedNames: readonly string[];
  /** The services as currently deployed, or as in an earlier release. */
  readonly services: readonly ServiceJson[];
}

/**
 * Reads the state of the cluster and plans the deployment of the model. Rejects when an external object is missing, a
 * network cannot become internal, or the model lacks a protective entry of its files.
 */
export async function makePlan(
  session: OperationSession,
  stack: string,
  model: StackModel,
  resolveImage: ResolveImage,
  built?: ReadonlyMap<string, BuiltImage>,
  baseline?: VariableChangeBaseline,
): Promise<StackPlan> {
  checkImageNames(model);
  const state = {
    ...(await readState(session, stack)),
    ...(baseline && { services: baseline.services }),
  };
  const baselineModels = baseline?.models ?? [];
  const running = state.services.map(({ Spec }) => Spec);
  const droppedWarnings = checkDroppedEntries(stack, model, running, baselineModels[0]);
  const errorsOf = (stackModel: StackModel) => [
    ...missingExternals(stackModel, state),
    ...openNetworkErrors(stack, stackModel, state.networks),
  ];
  // Ignore the errors that the baseline has too. An external object, for example, may have been replaced manually.
  const knownErrors = baselineModels.flatMap(errorsOf);
  const errors = errorsOf(model).filter((text) => !knownErrors.includes(text));
  if (errors.length > 0) throw new Error(errors.join("\n"));
  const renderSpecs = async (stackModel: StackModel) => {
    const specs = serviceSpecs(stack, stackModel, state);
    return { specs, withheld: await withholdPrivileges(session.client, specs) };
  };
  const [{ specs, withheld: privilegeWarnings }, baselineSpecs] = await Promise.all([
    renderSpecs(model),
    Promise.all(baselineModels.map(renderSpecs)),
    warnOfMissingVolumes(session, model),
  ]);
  const desired = baseline
    ? patchedSpecs(state, baselineSpecs, specs, baseline.changedNames)
    : specs;
  const choiceOf = imageChoices(stack, model, resolveImage);
  // A change of variables must not upgrade an image that it leaves unchanged.
  const hasBaselineImage = (spec: ServiceSpecJson) =>
    baseline?.services.some(
      ({ Spec }) => Spec.Name === spec.Name && imageOf(Spec) === imageOf(spec),
    );
  const resolveModeOf = (spec: ServiceSpecJson, present?: DeployedService) =>
    hasBaselineImage(spec) ? "never" : choiceOf(spec, present);
  const { specs: resolved, ...images } = await resolveImages(
    session,
    desired,
    state.services,
    resolveModeOf,
    built,
  );
  const steps = withUpSteps(stack, model, planStack(stack, model, resolved, state));
  if (steps.toEncrypt !== undefined)
    await requireSkepd(
      session.client,
      `the encryption of the existing network ${steps.toEncrypt[0]}`,
    );
  const warnings = [...steps.warnings, ...privilegeWarnings, ...droppedWarnings];
  const plan = { ...steps, ...images, warnings };
  return baseline ? plan : await withFailedJobs(session, plan);
}

/** The user's registry credentials for each image that was not built. */
export async function readLogins({ model, images }: BuiltStack): Promise<Map<string, string>> {
  const logins = new Map<string, string>();
  for (const { image = "" } of model.services.map(({ fields }) => fields))
    if (!images.has(image))
      logins.set(image, Object.values(await registryAuthHeaders(image))[0] ?? "");
  return logins;
}
