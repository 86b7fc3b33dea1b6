import type { ReleaseRequestJson } from "../../api/wire/release.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { InputsJson } from "../../api/wire/variables.ts";
import { must } from "../../base/assert.ts";
import { isClusterError } from "../../base/errors.ts";
import { noDisk } from "../../project/folders/disk.ts";
import { serviceNameOf } from "../../project/names.ts";
import { withOwnNetworks } from "../../project/plan/own-networks.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { noContext } from "../../project/semantics/draft.ts";
import type { ChangedPart } from "../../project/variables/recorded/changed-part.ts";
import { changedPart, joinParts } from "../../project/variables/recorded/changed-part.ts";
import type { InputGroup } from "../../project/variables/recorded/input-groups.ts";
import { inputGroups, joinGroups } from "../../project/variables/recorded/input-groups.ts";
import type { Blocker, EvaluatedChange } from "../../project/variables/recorded/read-change.ts";
import { haveSameMounts, readChange } from "../../project/variables/recorded/read-change.ts";
import { readNodeCapabilities } from "../project/load-project.ts";
import type { OperationSession } from "../session.ts";
import { makePlan } from "./make-plan.ts";
import { convertProjectMounts } from "./place-folders.ts";

export interface ValuesPlan {
  /** Contains only the services and objects that change. */
  readonly content: ReleaseRequestJson;
  /** The inputs (files and variables) for the new release to record. */
  readonly inputs: InputsJson;
  readonly warnings: readonly string[];
  /** Services with a profile, which keep their values so that they do not run again. */
  readonly skipped: readonly string[];
  /** Variables that no service uses. */
  readonly unused: readonly string[];
}

export interface ValuesChange {
  readonly from: InputsJson;
  /** Applies the new values to the inputs of one group of services. */
  edit(inputs: InputsJson, groupIndex: number): InputsJson;
  /** The new values change neither images nor builds, as in a rollback. */
  readonly keepsImages?: boolean;
}

/**
 * Plans a change of variables without a checkout, for `skep env` and rollbacks. Renders each service's recorded compose
 * files with the old and the new values, and applies the difference. `services` are those of the release.
 */
export async function planValues(
  session: OperationSession,
  stack: string,
  { from, edit, keepsImages = false }: ValuesChange,
  services: readonly ServiceJson[],
): Promise<ValuesPlan | Blocker> {
  const deployedSpecs = services.map(({ Spec }) => Spec);
  const context = {
    ...noContext,
    nodes: await readNodeCapabilities(session),
    stack,
    deployedSpecs,
  };
  const parts: GroupPlan[] = [];
  // After partial deploys, services may stem from different inputs. The first group is that of the last deploy.
  const serviceNames = deployedSpecs.map(({ Name }) => Name);
  for (const [index, group] of inputGroups(from, serviceNames).entries()) {
    const to = edit(group.inputs, index);
    const change = readChange(group, to, context, keepsImages);
    const part =
      "blocker" in change
        ? change
        : await planGroup(session, stack, { ...change, group, to }, services);
    if ("blocker" in part) return part;
    parts.push(part);
  }
  const latestGroup = must(parts[0], "the last deploy's services");
  const plan = joinParts(stack, parts, services);
  if ("blocker" in plan) return plan;
  const content = releaseContent(stack, plan, { model: latestGroup.after, images: new Map() });
  const [, ...earlierGroups] = parts.flatMap((part) => groupsAfter(stack, part));
  return {
    content: { ...content, Networks: plan.networks, Compose: latestGroup.compose },
    inputs: joinGroups(latestGroup.to, earlierGroups),
    warnings: [...new Set([...parts.flatMap(({ warnings }) => warnings), ...plan.warnings])],
    skipped: parts.flatMap(({ skipped }) => skipped),
    unused: latestGroup.unused.filter((name) => parts.every(({ unused }) => unused.includes(name))),
  };
}

interface GroupPlan extends EvaluatedChange, ChangedPart {
  readonly group: InputGroup;
  readonly to: InputsJson;
}

async function planGroup(
  session: OperationSession,
  stack: string,
  change: Omit<GroupPlan, keyof ChangedPart>,
  services: readonly ServiceJson[],
): Promise<GroupPlan | Blocker> {
  const { to } = change;
  const prepare = async (reporter: OperationSession, rendered: StackModel) => {
    const model = to.Preview ? withOwnNetworks(stack, rendered) : rendered;
    // Identical mounts produce no difference, so they need no conversion.
    if (haveSameMounts(change.before, change.after)) return model;
    return await convertProjectMounts(reporter, stack, model, {
      dryRun: true,
      quiet: true,
      disk: noDisk,
    });
  };
  const silent = { ...session, emit() {} };
  const before = await prepare(silent, change.before).catch((error: unknown) => {
    if (isClusterError(error, "INVALID_ARGUMENT")) return undefined;
    throw error;
  });
  if (before === undefined) return { blocker: "the stack's mounts need the project's files" };
  const after = await prepare(session, change.after);
  // `probe` is rendered with dummy values, to reveal which fields use the variables that were set.
  const baseline = {
    models: [before, await prepare(silent, change.probe)],
    changedNames: to.Changed,
    services,
  };
  const fullPlan = await makePlan(session, stack, after, "always", undefined, baseline);
  return { ...change, ...changedPart(stack, fullPlan, { ...change, before, after }) };
}

// Skipped services keep their previous inputs, so the change stays pending for them.
function groupsAfter(stack: string, { group, to, skipped }: GroupPlan): InputGroup[] {
  const names = skipped.map((key) => serviceNameOf(stack, key));
  return [
    { services: group.services.filter((name) => !names.includes(name)), inputs: to },
    { services: names, inputs: group.inputs },
  ];
}
