import { checkVariables } from "../../api/syntax/variables/limits.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { InputsJson, StackValuesJson, VariableChangeJson } from "../../api/wire/variables.ts";
import { clientName } from "../../client/connection/client-name.ts";
import { noContext } from "../../project/meaning/draft.ts";
import { releasedText } from "../../project/plan/release-request.ts";
import { imageOf } from "../../project/plan/resolve-images.ts";
import { isEnvFile, valuesIn } from "../../project/variables/env-texts.ts";
import {
  type ChangePlan,
  changedInputs,
  changedValues,
  planChange,
} from "../../project/variables/plan-change.ts";
import { carryOut, type ReleaseFlags, timeoutOf } from "../deploy/stack-releases.ts";
import { resolveImages } from "../plan/make-plan.ts";
import { nodesOf } from "../project/read-up.ts";
import type { Session } from "../session.ts";
import { createRelease } from "../stacks/release-calls.ts";
import { servicesOf } from "../stacks/stack-state.ts";

export interface ChangeFlags extends ReleaseFlags {
  /** False for `--no-deploy`. */
  readonly deploy: boolean;
}

/** A stack with what the cluster keeps for it. */
export interface Target {
  readonly stack: string;
  readonly values: StackValuesJson;
}

/** Changes the variables of a stack by a release, or else stores them and says why no service changes. */
export async function applyChange(
  session: Session,
  target: Target,
  change: VariableChangeJson,
  flags: ChangeFlags,
): Promise<void> {
  const {
    stack,
    values: { Stored, Inputs: from, Release, Hidden },
  } = target;
  checkVariables(changedValues(Stored, change));
  const to = from && { ...changedInputs(stack, from, Stored, change), BasedOn: Release };
  const secret = Object.entries(change.Set).filter(
    ([name, value]) => !to?.PublicNames.includes(name) && !stack.includes(value),
  );
  session.hide?.([...Hidden, ...secret.map(([, value]) => value)]);
  const [services, nodes] = await Promise.all([servicesOf(session, stack), nodesOf(session)]);
  if (!flags.deploy || services.length === 0) return await storeOnly(session, target, change);
  if (!from || !to)
    return await storeOnly(
      session,
      target,
      change,
      "the stack's last deploy has not recorded its compose files",
    );
  const context = { ...noContext, ...nodes, stack, present: services.map(({ Spec }) => Spec) };
  const plan = planChange(from, to, services, context);
  if ("obstacle" in plan) return await storeOnly(session, target, change, plan.obstacle);
  if (plan.unused.length > 0)
    session.warn(
      `no service gets ${plan.unused.join(", ")}; for that, the compose file must use the variable, or give a service an env_file`,
    );
  const request = {
    ...(await contentOf(session, plan, services)),
    Inputs: to,
    Timeout: timeoutOf(flags),
  };
  const created = await createRelease(session, stack, request, { isDryRun: false });
  if (created.Unchanged) session.print(`${doneText(stack, change)} No service changes.`);
  else {
    session.print(
      `The change of ${to.Changed.join(", ")} is stored if release ${created.Release.Number} succeeds.`,
    );
    await carryOut(session, created, flags, { untouched: request.Untouched });
  }
  for (const [name, path] of keptNames(to))
    if (change.Unset.includes(name))
      session.print(
        `${name} has its value of ${path} again; unset it once more to remove that too.`,
      );
}

/** Pure: the variables of a release's env files, each with its file. */
export function keptNames(inputs: InputsJson | undefined): Map<string, string> {
  return new Map(
    inputs?.Files.filter(isEnvFile).flatMap(({ Path, Text }) =>
      [...valuesIn(Text).keys()].map((name) => [name, Path] as const),
    ),
  );
}

async function contentOf(session: Session, plan: ChangePlan, services: readonly ServiceJson[]) {
  const retagged = plan.specs.filter(
    (spec) =>
      !services.some(({ Spec }) => Spec.Name === spec.Name && imageOf(Spec) === imageOf(spec)),
  );
  const pinned = await resolveImages(session, retagged, services, "always");
  return {
    Services: plan.specs.map((spec) => ({
      Spec: pinned.find(({ Name }) => Name === spec.Name) ?? spec,
    })),
    Untouched: services.flatMap(({ Spec }) =>
      plan.specs.some(({ Name }) => Name === Spec.Name) ? [] : Spec.Name,
    ),
    Secrets: plan.secrets,
    Configs: plan.configs,
    Compose: releasedText(plan.model),
    Prune: "none" as const,
  };
}

async function storeOnly(
  session: Session,
  { stack, values }: Target,
  change: VariableChangeJson,
  obstacle?: string,
): Promise<void> {
  const kept = [...keptNames(values.Inputs)].filter(([name]) => change.Unset.includes(name));
  const stays = ([name, path]: [string, string]) =>
    `${name} stays in the release's copy of ${path}; to remove it, deploy with a ${path} that lacks it`;
  const onlyKept = kept.filter(([name]) => !Object.hasOwn(values.Stored, name));
  if (onlyKept.length > 0)
    throw new Error(
      `nothing was changed: ${[obstacle ?? [], onlyKept.map(stays)].flat().join("\n")}`,
    );
  await session.client.variables.change(stack, { ...change, Client: clientName() });
  session.print(`${doneText(stack, change)} The next \`skep deploy\` applies that.`);
  for (const one of kept) session.warn(stays(one));
  if (obstacle !== undefined)
    session.warn(
      `no release was made, because ${obstacle}; run \`skep deploy\` in the project's folder`,
    );
}

function doneText(stack: string, change: VariableChangeJson): string {
  return change.Unset.length > 0
    ? `Removed ${change.Unset.join(", ")} from stack ${stack}.`
    : `Stored ${Object.keys(change.Set).join(", ")} for stack ${stack}.`;
}
