import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import { hasEnded } from "../../api/wire/task.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { withoutReview } from "../guard/guarded-writes.ts";
import { pause } from "../pause.ts";
import { withRetry } from "../retry-request.ts";
import { notice, type OperationSession } from "../session.ts";
import { listExpiries, removeStackAndVolumes } from "../stacks/expiries.ts";
import { listStackObjects, listStackServices } from "../stacks/stack-state.ts";
import { printRetainedVariables } from "../stacks/stored-values.ts";
import { listVolumes } from "../stacks/volume-calls.ts";
import { isOnlyOnDownNodes, tasksByNode, warnOfRemovedStack } from "../wait/unconfirmed-stops.ts";
import { requestRemoval } from "./migrations/remove-each.ts";

const pollMs = 300;
/** How long an object may stay in use, as by a container that is stopping, before that is a failure. */
const inUseTimeoutMs = 30_000;

export interface RemovalOptions {
  /** Also deletes the stack's own volumes and its variables, and waits for that. */
  readonly volumes?: boolean;
  /** With `false`, waits until the tasks have ended. */
  readonly detach?: boolean;
  /** The names of the change guard's findings that the user accepts. */
  readonly accept?: readonly string[];
}

export interface RemovalOutcome {
  readonly wasFound: boolean;
  /** A message for each object that could not be removed. */
  readonly failures: readonly string[];
}

/** Has the leader remove a stack, and says what goes and what stays. */
export async function removeStack(
  session: OperationSession,
  stack: string,
  { volumes: withVolumes, detach, accept = [] }: RemovalOptions,
): Promise<RemovalOutcome> {
  const service = (await listStackServices(session, stack)).map(({ Spec }) => Spec.Name);
  const mounted = service.length === 0 ? [] : await listVolumes(session, { service });
  const outcome = withVolumes
    ? await removeEverything(session, stack, mounted)
    : await removeObjects(session, stack, accept);
  if (!outcome.wasFound) session.emit(notice(`Nothing found in stack: ${stack}`));
  if (!withVolumes) {
    if (outcome.wasFound) await reportKeptVolumes(session, stack, mounted);
    await printRetainedVariables(session, stack);
    if (detach === false) await waitForEnd(session, stack);
  }
  await warnOfRemovedStack(session, stack);
  return outcome;
}

/** Lists what a stack has, such as "volume shop_data", including the volumes in `mounted`. */
export async function describeResources(
  session: OperationSession,
  stack: string,
  mounted: readonly ClusterVolumeJson[] = [],
): Promise<Set<string>> {
  const objects = await listStackObjects(session, stack);
  const volumes = await volumesOf(session, stack, mounted);
  const variables = await session.client.variables.list(stack).catch(() => []);
  return new Set([
    ...objects.map(({ noun, name }) => `${noun} ${name}`),
    ...volumes.map(({ ID }) => `volume ${ID}`),
    ...(variables.length > 0 ? ["the stored variables"] : []),
  ]);
}

async function removeObjects(
  session: OperationSession,
  stack: string,
  accept: readonly string[],
): Promise<RemovalOutcome> {
  const { headers = {} } = withoutReview(session, { accept });
  const untilMs = session.now() + inUseTimeoutMs;
  const lines = new Set<string>();
  for (;;) {
    const results = await withRetry(session, () => requestRemoval(session, stack, { headers }));
    for (const line of results.map(({ Kind, Name }) => `Removing ${Kind} ${Name}`)) {
      if (!lines.has(line)) session.emit(notice(line));
      lines.add(line);
    }
    if (results.some((result) => result.Error === "")) continue;
    const mayBecomeFree = results.some(({ IsInUse }) => IsInUse) && session.now() < untilMs;
    if (mayBecomeFree && (await pause(session.interrupted, pollMs))) continue;
    const failures = results.map(
      ({ Kind, Name, Error: error }) => `failed to remove ${Kind} ${Name}: ${error}`,
    );
    return { wasFound: lines.size > 0, failures };
  }
}

async function removeEverything(
  session: OperationSession,
  stack: string,
  mounted: readonly ClusterVolumeJson[],
): Promise<RemovalOutcome> {
  const before = await describeResources(session, stack, mounted);
  await removeStackAndVolumes(session, stack);
  const after = await describeResources(session, stack, mounted);
  for (const part of before)
    session.emit(notice(`${after.has(part) ? "Keeping" : "Removed"} ${part}`));
  if (after.size > 0)
    session.emit(
      notice(
        "What is kept is external, older than the stack, or shared with others; `skep volume rm --cluster VOLUME` deletes such a volume.",
      ),
    );
  return { wasFound: before.size > 0, failures: [] };
}

async function reportKeptVolumes(
  session: OperationSession,
  stack: string,
  mounted: readonly ClusterVolumeJson[],
): Promise<void> {
  const say = (text: string) => session.emit(notice(text));
  const volumes = await volumesOf(session, stack, mounted);
  if (volumes.length === 0) return;
  for (const id of new Set(volumes.map(({ ID }) => ID))) say(escapeControl(`Keeping volume ${id}`));
  say("The next deploy finds the data again.");
  // Users may paste the suggested command, so it must not list external volumes.
  const external = mounted.filter(({ Labels }) => Labels[stackLabel] !== stack).map(({ ID }) => ID);
  const owned = new Set(volumes.map(({ ID }) => ID).filter((id) => !external.includes(id)));
  if (owned.size > 0) say(`To delete it:\n  skep volume rm --cluster ${[...owned].join(" ")}`);
  if ((await listExpiries(session)).some(({ Stack }) => Stack === stack))
    say("The stack's own volumes still expire; `skep stack ls` says when.");
}

// Also those that no service mounts any longer, as after scaling down. Volumes being removed count as gone: a node that
// is down deletes its copies when it returns.
async function volumesOf(
  session: OperationSession,
  stack: string,
  mounted: readonly ClusterVolumeJson[],
): Promise<ClusterVolumeJson[]> {
  return (await listVolumes(session, {})).filter(
    ({ ID, Labels, State }) =>
      State !== "removing" &&
      (Labels[stackLabel] === stack || mounted.some((volume) => volume.ID === ID)),
  );
}

async function waitForEnd(session: OperationSession, name: string): Promise<void> {
  const filters = encodeFilters({ label: [`${stackLabel}=${name}`] });
  for (;;) {
    const tasks = await session.client.tasks.list({ filters });
    const live = tasks.filter((task) => !hasEnded(task));
    if (live.length === 0) return;
    const remainingByNode = tasksByNode(live, await session.client.nodes.list());
    if (remainingByNode.length > 0 && isOnlyOnDownNodes(remainingByNode)) return;
    if (!(await pause(session.interrupted, pollMs))) return;
  }
}
