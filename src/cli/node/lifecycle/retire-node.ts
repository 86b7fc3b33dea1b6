import { drainLabel } from "../../../api/syntax/drain-label.ts";
import { collectorIn } from "../../../api/syntax/log-collector.ts";
import type { ClusterVolumeJson } from "../../../api/wire/cluster-volume.ts";
import type { NodeJson } from "../../../api/wire/node.ts";
import { errorMessage } from "../../../base/errors.ts";
import { encodeFilters } from "../../../client/routes/filters.ts";
import { waitUntilEmpty } from "../../../operations/nodes/await-drain.ts";
import { readLeavingVolumes } from "../../../operations/nodes/leaving-volumes.ts";
import { warnOfLocalData } from "../../../operations/nodes/local-data.ts";
import { nodeRefOf } from "../../../operations/nodes/node-ref.ts";
import { listVolumes } from "../../../operations/stacks/volume-calls.ts";
import { waitForTransfer } from "../../../operations/volumes/wait-for-transfer.ts";
import { confirm } from "../../input/confirm.ts";
import type { Session } from "../../session.ts";
import {
  changeNode,
  readNode,
  readNodes,
  removeNode,
  setRoleAndWait,
  waitUntilDown,
} from "../change-node.ts";
import { chooseWorkersToPromote } from "../choose-successors.ts";
import { refreshContext } from "../choose-swarm.ts";
import { retryUntilTimeout, throwIfProblem, withErrorNote, withHosts } from "../each-host.ts";
import { callWithTimeout, type ExaminedHost, readDaemon } from "../examine-hosts.ts";
import { parseLifecycleFlags, type RetireFlags } from "../host-flags.ts";
import { NodeLogins } from "../node-logins.ts";
import {
  managersAmong,
  managersWarning,
  promotableWorkers,
  targetManagerCount,
} from "../plan-managers.ts";
import { desiredManagerCount, originalNodeSpec } from "../progress-labels.ts";
import { isNodeHealthy, nodeDisplayName } from "../upgrade-order.ts";
import { forecastNodeLoss, gracefulShutdownRisks } from "./forecast.ts";
import { leavingLogsText } from "./leaving-logs.ts";
import {
  retirementBlockers,
  retirementQuorumProblem,
  riskText,
  volumesOnlyOn,
} from "./plan-retirement.ts";
import { awaitServices, countTasks } from "./settle-services.ts";

interface Retirement {
  /** Connected to a manager other than `node`. */
  readonly session: Session;
  readonly node: NodeJson;
  /** Undefined if the host is down or unreachable. */
  readonly host: ExaminedHost | undefined;
  readonly others: readonly NodeJson[];
  /** The workers to promote in place of a retiring manager. */
  readonly successors: readonly NodeJson[];
  readonly isForced: boolean;
}

const leaveMsMax = 60_000;

/**
 * Runs `node retire`. It stores no progress: the remaining steps are derived from the swarm's state, so it can be
 * rerun.
 */
export async function retireNode(
  userSession: Session,
  ref: string,
  flags: RetireFlags,
): Promise<void> {
  const { timeoutMs, user } = parseLifecycleFlags(flags);
  await withHosts(userSession, [], async (_, open) => {
    const plan = await withErrorNote("Nothing was changed.", async () => {
      const checked = await planRetirement(
        userSession,
        new NodeLogins(userSession, open, user),
        ref,
        flags.force === true,
      );
      await confirm(`Retire ${nodeDisplayName(checked.node)}?`, flags);
      return checked;
    });
    const { session, node, host } = plan;
    const name = nodeDisplayName(node);
    await withErrorNote(
      `${name} is drained, and keeps its role and the data that has not left. The same command continues, and "skep node update --availability active ${name}" takes the node back.`,
      () => evacuate(plan, timeoutMs),
    );
    await withErrorNote(
      `${name} is empty, but still a node. The same command continues.`,
      async () => {
        await replaceManager(plan, userSession.client.endpoint.context);
        if (host !== undefined) await leave(session, host);
        await removeNode(session, node);
      },
    );
    const hostNote =
      host === undefined
        ? "Its host was not told, and the managers refuse it from now on."
        : "Its host can be switched off; its disk was not erased.";
    session.print(`${name} is retired. ${hostNote}`);
  });
}

async function planRetirement(
  userSession: Session,
  logins: NodeLogins,
  ref: string,
  isForced: boolean,
): Promise<Retirement> {
  let node = await readNode(userSession, await nodeRefOf(userSession, ref));
  const name = nodeDisplayName(node);
  userSession.print(`Checking ${name}`);
  const others = await checkQuorum(userSession, node);
  let host: ExaminedHost | undefined;
  try {
    if (node.Status.State !== "down") host = await logins.hostOf(node);
  } catch (cause) {
    // The host may have just died. Once the swarm counts it as down, no login is needed.
    node = await waitUntilDown(userSession, node);
    if (node.Status.State !== "down" && !isForced)
      throw new Error(
        `${errorMessage(cause)}\n--ssh-user names another login, and --force retires the node without one.`,
        { cause },
      );
  }
  const loss = await forecastNodeLoss(userSession, node);
  const blockers = retirementBlockers(node, loss, await readNodeVolumes(userSession, node));
  if (!isForced) throwIfBlocked(node, blockers);
  for (const text of [...blockers, ...gracefulShutdownRisks(loss).map(riskText)])
    userSession.warn(text);
  if (node.Status.State !== "down") await warnOfLocalData(userSession, node.ID, name);
  userSession.print(await describeLeavingLogs(userSession, node));

  const successors =
    originalNodeSpec(node.Spec).Role === "manager"
      ? await findSuccessors(userSession, logins, others)
      : [];
  for (const successor of successors)
    userSession.print(`${nodeDisplayName(successor)} will take the vote of ${name}`);
  const isConnectedNode = (await readDaemon(userSession.client)).nodeId === node.ID;
  const session = isConnectedNode ? await logins.sessionWithout(node, others) : userSession;
  if (session === undefined)
    throw new Error(
      `This command talks to ${name}, and cannot log in to another manager.\nName one with --host, or another login with --ssh-user.`,
    );
  return { session, node, host, others, successors, isForced };
}

async function describeLeavingLogs({ client }: Session, node: NodeJson): Promise<string> {
  const [tasks, services, swarm] = await Promise.all([
    client.tasks.list({ filters: encodeFilters({ node: [node.ID] }) }),
    client.services.list(),
    client.swarm.inspect(),
  ]);
  const facts = { name: nodeDisplayName(node), isDown: node.Status.State === "down" };
  const hasCollector = collectorIn(swarm.Spec.Labels) !== undefined;
  return leavingLogsText(facts, tasks, services, hasCollector);
}

/** Throws if the swarm would lose quorum without `node`. Resolves with the other nodes. */
async function checkQuorum(session: Session, node: NodeJson): Promise<NodeJson[]> {
  const others = (await readNodes(session)).filter(({ ID }) => ID !== node.ID);
  throwIfProblem(retirementQuorumProblem(node, others));
  return others;
}

async function findSuccessors(
  session: Session,
  logins: NodeLogins,
  others: readonly NodeJson[],
): Promise<NodeJson[]> {
  const requested = desiredManagerCount(
    (await callWithTimeout(session.client.swarm.inspect)).Spec.Labels,
  );
  const remaining = managersAmong(others).length;
  const target = targetManagerCount(
    remaining,
    remaining + promotableWorkers(others).length,
    requested,
  );
  const successors = await withErrorNote(
    'To choose the successor yourself, run "skep node promote NODE" first.',
    () => chooseWorkersToPromote(logins, others, target - remaining),
  );
  const warning = managersWarning(target, others.length, requested);
  if (warning !== undefined) session.warn(warning);
  return successors;
}

async function evacuate(
  { session, node, others, isForced }: Retirement,
  timeoutMs: number,
): Promise<void> {
  const name = nodeDisplayName(node);
  const before = await countTasks(session);
  const stopBlockedLabel = isForced ? { [drainLabel.key]: drainLabel.value } : {};
  await changeNode(session, node, (spec) => ({
    ...spec,
    Availability: "drain",
    Labels: { ...spec.Labels, ...stopBlockedLabel },
  }));
  if (node.Status.State === "down") return;
  session.print(`${name}: moving its tasks and volumes away`);
  await waitUntilEmpty(session, node.ID, name, {
    idleMs: timeoutMs,
    blockedAdvice: "--force retires the node without them.",
  });
  session.interrupted.throwIfAborted();
  const { unused } = await readLeavingVolumes(session, node.ID);
  // Only volumes with the policy "follow" may move between nodes.
  for (const volume of unused.filter(({ Policy }) => Policy === "follow"))
    await moveAway(session, volume, others);
  if (isForced) return;
  throwIfBlocked(
    node,
    (await readNodeVolumes(session, node)).map(
      ({ ID }) => `volume ${ID} is still there: move it with "skep volume move ${ID} NODE"`,
    ),
  );
  await awaitServices(session, before, timeoutMs);
  // Wait until this node no longer has the only copy of an image that cannot be pulled.
  await retryUntilTimeout(session, timeoutMs, async () => {
    const { Images } = await forecastNodeLoss(session, node);
    throwIfBlocked(node, Images.filter(({ HasSource }) => !HasSource).map(riskText));
  });
}

// Moves an unused volume, such as one from a removed stack, which a drain leaves in place.
async function moveAway(
  session: Session,
  { ID }: ClusterVolumeJson,
  others: readonly NodeJson[],
): Promise<void> {
  const destinations = others.filter(
    (node) => isNodeHealthy(node) && node.Spec.Availability === "active",
  );
  // Try each node until a move succeeds.
  for (const target of destinations) {
    try {
      await waitForTransfer(
        session,
        await session.client.clusterVolumes.move(ID, { node: target.ID }),
      );
      break;
    } catch (error) {
      session.warn(errorMessage(error));
    }
  }
  session.interrupted.throwIfAborted();
}

async function replaceManager(
  { session, node, others, successors }: Retirement,
  context: string | undefined,
): Promise<void> {
  const hasVote = node.Spec.Role === "manager" || node.ManagerStatus !== undefined;
  // Also wait for promotions started by an earlier run.
  const joining = managersAmong(hasVote ? others : []).filter(
    (manager) =>
      manager.Status.State === "ready" &&
      (manager.ManagerStatus?.Reachability ?? "unknown") === "unknown",
  );
  for (const successor of [...joining, ...successors]) {
    await setRoleAndWait(session, successor, "manager");
    session.print(`${nodeDisplayName(successor)} is a manager now`);
  }
  if (!hasVote) return;
  // Let the context cache the new managers, since it may point at the retiring host.
  await refreshContext(context);
  await checkQuorum(session, node);
  await setRoleAndWait(session, node, "worker");
  session.print(`${nodeDisplayName(node)} is no manager any more`);
}

// Retries, because the daemon refuses to leave until it has learned of its demotion.
function leave(session: Session, { remote: { client } }: ExaminedHost): Promise<void> {
  return retryUntilTimeout(session, leaveMsMax, async () => {
    if ((await readDaemon(client)).state !== "inactive") await callWithTimeout(client.swarm.leave);
  });
}

async function readNodeVolumes(session: Session, node: NodeJson): Promise<ClusterVolumeJson[]> {
  const global = (await callWithTimeout(session.client.services.list)).filter(
    ({ Spec }) => Spec.Mode.Global,
  );
  const volumes = await listVolumes(session, { node: [node.ID] });
  return volumesOnlyOn(
    node,
    volumes,
    global.map(({ Spec }) => Spec.Name),
  );
}

function throwIfBlocked(node: NodeJson, blockers: readonly string[]): void {
  if (blockers.length === 0) return;
  const list = [`Not everything can leave ${nodeDisplayName(node)}:`, ...blockers].join("\n  ");
  throw new Error(
    `${list}\nWith --force the node is retired without these, and the services that need them wait.`,
  );
}
