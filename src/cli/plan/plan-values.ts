import { firstVersion } from "../../api/syntax/older-versions/first-versions.ts";
import type { ReleaseRequestJson } from "../../api/wire/release.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import type { InputsJson } from "../../api/wire/variables.ts";
import { isClusterError } from "../../base/errors.ts";
import { noDisk } from "../../project/folders/disk.ts";
import { noContext } from "../../project/meaning/draft.ts";
import { scopedName } from "../../project/names.ts";
import { withOwnNetworks } from "../../project/plan/own-networks.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { changedPart } from "../../project/variables/changed-part.ts";
import { haveSameMounts, type Obstacle, readChange } from "../../project/variables/read-change.ts";
import { nodesOf } from "../project/read-up.ts";
import type { Session } from "../session.ts";
import { makePlan } from "./make-plan.ts";
import { placeFolders } from "./place-folders.ts";

export interface ValuesPlan {
  /** It has only the services and objects that change. */
  readonly content: ReleaseRequestJson;
  readonly warnings: readonly string[];
  readonly skipped: readonly string[];
  readonly unused: readonly string[];
}

/**
 * Takes the recorded files of a release through the steps of a deploy, with its former variables and with new ones. That
 * serves `skep env` and rollbacks.
 */
export async function planValues(
  session: Session,
  stack: string,
  { from, to }: { readonly from: InputsJson; readonly to: InputsJson },
  services: readonly ServiceJson[],
): Promise<ValuesPlan | Obstacle> {
  const present = services.map(({ Spec }) => Spec);
  const reading = readChange(from, to, {
    ...noContext,
    ...(await nodesOf(session)),
    stack,
    present,
  });
  if ("obstacle" in reading) return reading;
  const names = present.map(({ Name }) => Name);
  const prepare = async (reporter: Session, written: StackModel) => {
    const running = written.services.filter(({ name }) => names.includes(scopedName(stack, name)));
    const model = {
      ...(from.Preview ? withOwnNetworks(stack, written) : written),
      services: running,
    };
    // Equal mounts cancel out, whatever they would become.
    if (haveSameMounts(reading.before, reading.after)) return model;
    return await placeFolders(reporter, stack, model, { dryRun: true, quiet: true, disk: noDisk });
  };
  const silent = { ...session, warn() {} };
  const before = await prepare(silent, reading.before).catch((error: unknown) => {
    if (isClusterError(error, "INVALID_ARGUMENT")) return undefined;
    throw error;
  });
  if (before === undefined) return { obstacle: "the stack's mounts need the project's files" };
  const after = await prepare(session, reading.after);
  const models = [before, await prepare(silent, reading.probe)];
  const since = { models, named: to.Changed, services };
  const whole = await makePlan(session, stack, after, "always", undefined, since);
  const part = changedPart(stack, whole, { ...reading, before, after });
  if ("obstacle" in part) return part;
  const { plan, skipped } = part;
  if (plan.networks.length > 0 && !to.Imports)
    return {
      obstacle: `it concerns a network, and a manager is older than Skep ${firstVersion("env-files")}`,
    };
  const content = releaseContent(stack, plan, { model: reading.after, images: new Map() });
  const { unused } = reading;
  return {
    content: { ...content, Networks: plan.networks },
    warnings: [...reading.warnings, ...plan.warnings],
    skipped,
    unused,
  };
}
