import type { KeptFileJson } from "../../api/wire/release.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { FileIds } from "../specs/stack-container.ts";
import { compareSpecs, type FieldChange } from "./compare-specs.ts";
import type { FileStep, ServiceStep, StackPlan } from "./plan-stack.ts";

/**
 * Marks the secrets in `names` as changed and the `kept` configs as unchanged, and updates the steps of all services
 * that use a changed secret or config.
 */
export function withChangedSecrets(
  plan: StackPlan,
  names: readonly string[],
  kept: readonly KeptFileJson[] = [],
): StackPlan {
  const configs = plan.configs.map((step) =>
    kept.some(({ Kind, Name }) => Kind === "config" && Name === step.request.Name)
      ? { ...step, action: "keep" as const }
      : step,
  );
  const secrets = plan.secrets.map((step) =>
    names.includes(step.request.Name) ? { ...step, action: "changed" as const } : step,
  );
  // The new versions have no IDs yet.
  const unknownIds = (steps: readonly FileStep[]) =>
    new Map(steps.flatMap((step) => (step.action === "changed" ? [[step.request.Name, ""]] : [])));
  const ids = { secrets: unknownIds(secrets), configs: unknownIds(configs) };
  return {
    ...plan,
    secrets,
    configs,
    services: plan.services.map((step) => withVersions(step, ids)),
  };
}

/** Points a step's spec at these secret and config versions. The ID "" stands for a version yet to be created. */
export function withVersions(step: ServiceStep, ids: FileIds): ServiceStep {
  const spec = withFileIds(step.spec, ids);
  if (step.present === undefined) return { ...step, spec };
  const isFileIdChange = ({ field }: FieldChange) => /\]\.(Secret|Config)ID$/.test(field);
  const removed = new Set(
    step.changes.filter(({ after }) => after === undefined).map(({ field }) => field),
  );
  const idChanges = compareSpecs(step.present.Spec, spec, () => undefined)
    .filter(isFileIdChange)
    .map((change) => {
      // An ID is missing afterwards either because its whole reference is removed, or because its version is new.
      const referencePath = change.field.replace(/\.\w+$/, "");
      const isRemoved = removed.has(referencePath);
      return isRemoved ? change : { ...change, after: change.after ?? "(new version)" };
    });
  return {
    ...step,
    spec,
    changes: [...step.changes.filter((change) => !isFileIdChange(change)), ...idChanges],
  };
}

/** Fills in the IDs of secrets and configs that were created after the spec. */
function withFileIds(spec: ServiceSpecJson, ids: FileIds): ServiceSpecJson {
  const container = { ...spec.TaskTemplate.ContainerSpec };
  if (container.Secrets !== undefined) {
    container.Secrets = container.Secrets.map((reference) => ({
      ...reference,
      SecretID: ids.secrets.get(reference.SecretName) ?? reference.SecretID,
    }));
  }
  if (container.Configs !== undefined) {
    container.Configs = container.Configs.map((reference) => ({
      ...reference,
      ConfigID: ids.configs.get(reference.ConfigName) ?? reference.ConfigID,
    }));
  }
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: container } };
}
