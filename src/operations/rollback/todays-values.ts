import type { ReleaseJson, ReleaseRequestJson } from "../../api/wire/release.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { InputsJson } from "../../api/wire/variables.ts";
import { isClusterError } from "../../base/errors.ts";
import { noContext } from "../../project/semantics/draft.ts";
import { differingNames } from "../../project/variables/changed-inputs.ts";
import { inputGroups } from "../../project/variables/recorded/input-groups.ts";
import { pendingVariables } from "../../project/variables/recorded/pending.ts";
import { buildPart } from "../../project/variables/recorded/replay.ts";
import { planValues } from "../plan/plan-values.ts";
import type { OperationSession } from "../session.ts";
import { createRelease } from "../stacks/release-calls.ts";
import { withNetworkNames } from "./rollback-run.ts";

/**
 * The fields of a rollback request that evaluate release `to` with today's values, as a deploy would. If that needs a
 * checkout, they hold no specs. The leader then keeps the values in the specs' texts, and asks about any others.
 */
export async function renderTodaysValues(
  session: OperationSession,
  stack: string,
  to: number,
  request: Partial<ReleaseRequestJson>,
): Promise<Partial<ReleaseRequestJson> | undefined> {
  const keeping = { ...request, Rollback: { ...request.Rollback, Values: "keep" as const } };
  const planned = await createRelease(session, stack, keeping, { isDryRun: true, to });
  const { EarlierInputs: from, Inputs: kept } = planned;
  if (!from || !kept || planned.Unchanged) return undefined;
  const services = servicesIn(planned.Release);
  const names = services.map(({ Spec }) => Spec.Name);
  const [before, after] = [inputGroups(from, names), inputGroups(kept, names)];
  const keptAt = (index: number) => after[index]?.inputs ?? kept;
  if (before.every(({ inputs }, index) => differingNames(inputs, keptAt(index)).length === 0))
    return undefined;
  const change = { from, edit: (_: unknown, index: number) => keptAt(index), keepsImages: true };
  const plan = await planValues(session, stack, change, services).catch((error: unknown) => {
    // The earlier files may not take today's values.
    if (isClusterError(error, "INVALID_ARGUMENT")) return undefined;
    throw error;
  });
  const deployedSpecs = services.map(({ Spec }) => Spec);
  const unbuilt = pendingVariables(before, kept, { ...noContext, stack, deployedSpecs }, buildPart);
  if (!plan || "blocker" in plan) return { Inputs: withUnbuilt(kept, names, unbuilt) };
  return { ...plan.content, Inputs: withUnbuilt(plan.inputs, names, unbuilt) };
}

// The restored images were built with the earlier values, so today's stay pending for their services.
function withUnbuilt(
  inputs: InputsJson,
  services: readonly string[],
  unbuilt: ReadonlyMap<string, readonly string[]>,
): InputsJson {
  if (unbuilt.size === 0) return inputs;
  const { SecretVersions = {}, Services: records = [] } = inputs.Builds ?? {};
  const Services = services.flatMap((Name) => {
    const Arguments = records.find((record) => record.Name === Name)?.Arguments ?? [];
    const Pending = [...unbuilt].flatMap(([name, users]) => (users.includes(Name) ? name : []));
    return Arguments.length + Pending.length > 0 ? { Name, Arguments, Pending } : [];
  });
  return { ...inputs, Builds: { SecretVersions, Services } };
}

function servicesIn(release: ReleaseJson): ServiceJson[] {
  const blank = { ID: "", Version: { Index: 0 }, CreatedAt: "", UpdatedAt: "", Endpoint: {} };
  return release.Services.flatMap(({ Spec }) =>
    Spec ? { ...blank, Spec: withNetworkNames(Spec, release) } : [],
  );
}
