import { drainLabel } from "../../api/syntax/drain-label.ts";
import type { NodeJson, NodeSpecJson } from "../../api/wire/node.ts";
import { retry } from "../../base/async/retry.ts";
import { defined } from "../../base/defined.ts";
import { requireSkepd } from "../../client/connection/require-skepd.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import { invalid } from "../../project/values/values.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { type OperationSession, warning } from "../session.ts";
import { reportVolumes, waitUntilEmpty } from "./await-drain.ts";
import { guardDrain } from "./guard-drain.ts";
import { warnOfLocalData } from "./local-data.ts";
import { getNode, nodeRefOf } from "./node-ref.ts";

export interface NodeChange extends ChangeGuardFlags {
  readonly availability?: NodeSpecJson["Availability"] | undefined;
  readonly role?: NodeSpecJson["Role"] | undefined;
  readonly addedLabels?: Readonly<Record<string, string>>;
  readonly removedLabels?: readonly string[];
  /** A drain stops the tasks whose data cannot move. */
  readonly stopBlocked?: boolean;
  /** A drain waits until the node is empty, for at most `timeoutMs`. */
  readonly wait?: boolean;
  readonly timeoutMs?: number | undefined;
}

/** A node's version also changes with its status. After this many conflicts, the update fails. */
const attemptsMax = 4;

/** Changes a node. A dry run only reports what a drain would harm. */
export async function updateNode(
  session: OperationSession,
  ref: string,
  change: NodeChange,
): Promise<void> {
  const { availability, role, stopBlocked, timeoutMs } = change;
  if (stopBlocked) await requireSkepd(session.client, "--stop-blocked");
  const node = await getNode(session, ref);
  const name = ref === node.ID ? await displayName(session, node) : ref;
  if (availability === "drain") {
    await warnOfLocalData(session, node.ID, name);
    await guardDrain(session, node.ID, change);
  }
  if (!change.dryRun) await writeSpec(session, node.ID, change);
  const caveat = role && roleCaveat(node, name, role);
  if (caveat) session.emit(warning(caveat));
  if (availability !== "drain" || change.dryRun) return;
  if (change.wait)
    await waitUntilEmpty(session, node.ID, name, { timeoutMs, awaitsServices: true });
  else await reportVolumes(session, node.ID, name);
}

/** Removes a node. `force` removes one that is up, or that has the only copy of a volume. */
export async function removeNode(
  session: OperationSession,
  name: string,
  { force = false }: { readonly force?: boolean } = {},
): Promise<void> {
  await session.client.nodes.remove(await nodeRefOf(session, name), { force: force ? 1 : 0 });
}

/** Whether a promotion can take effect only when the node returns. */
export function isPromotionDeferred({ Status, ManagerStatus }: NodeJson): boolean {
  return Status.State !== "ready" && ManagerStatus === undefined;
}

/** Says why the node does not have the role at once. */
function roleCaveat(
  node: NodeJson,
  name: string,
  role: NonNullable<NodeSpecJson["Role"]>,
): string | undefined {
  if (role === "manager" && isPromotionDeferred(node))
    return `${name} is ${node.Status.State}, so it has no vote and no copy of the swarm's state until its daemon reaches the managers`;
  if (role === "worker" && node.ManagerStatus?.Leader)
    return `${name} keeps its vote until the next leader has its history; leave it running until "skep node ls" shows no manager status for it`;
  return undefined;
}

/** The spec after the change. Throws INVALID_ARGUMENT for the removal of a label that the node lacks. */
function changedSpec(spec: NodeSpecJson, change: NodeChange): NodeSpecJson {
  const { addedLabels, removedLabels = [], stopBlocked, role, availability } = change;
  const Labels: Record<string, string> = {
    ...spec.Labels,
    ...addedLabels,
    ...(stopBlocked && { [drainLabel.key]: drainLabel.value }),
  };
  for (const key of removedLabels) {
    if (!Object.hasOwn(spec.Labels ?? {}, key))
      throw invalid("--label-rm", key, "the key of a label that the node has");
    delete Labels[key];
  }
  return { ...spec, Labels, ...defined({ Role: role, Availability: availability }) };
}

// Reads the node anew, since the user may have taken a while to confirm.
async function writeSpec(session: OperationSession, id: string, change: NodeChange): Promise<void> {
  const { nodes } = session.client;
  let attempts = 0;
  const write = async () => {
    attempts += 1;
    const { Spec, Version } = await nodes.inspect(id);
    await nodes.update(id, changedSpec(Spec, change), {
      version: Version.Index,
      onWarning: (text) => session.emit(warning(text)),
    });
  };
  await retry(write, {
    when: (error) => hasReason(error, "out-of-date") && attempts < attemptsMax,
  });
}

// Messages advise commands with this name, so a hostname that two nodes share does not do.
async function displayName({ client }: OperationSession, node: NodeJson): Promise<string> {
  const { Hostname } = node.Description;
  const namesakes = (await client.nodes.list()).filter(
    (other) => other.Description.Hostname === Hostname,
  );
  return Hostname && namesakes.length === 1 ? Hostname : node.ID;
}
