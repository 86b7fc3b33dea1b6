import { readFile } from "node:fs/promises";
import { volumeSettingsIn } from "../../../api/syntax/volume-labels.ts";
import type { NodeJson } from "../../../api/wire/node.ts";
import { errorMessage, invalidArgument } from "../../../base/errors.ts";
import { compareNames } from "../../../base/lists.ts";
import { waitUntilEmpty } from "../../../operations/nodes/await-drain.ts";
import { readLeavingVolumes } from "../../../operations/nodes/leaving-volumes.ts";
import { warnOfLocalData } from "../../../operations/nodes/local-data.ts";
import { nodeRefOf } from "../../../operations/nodes/node-ref.ts";
import { withRetry } from "../../../operations/retry-request.ts";
import { listVolumes } from "../../../operations/stacks/volume-calls.ts";
import { confirm } from "../../input/confirm.ts";
import type { Session } from "../../session.ts";
import { changeNode, readNode, readNodes, setRoleAndWait } from "../change-node.ts";
import { refreshContext } from "../choose-swarm.ts";
import {
  forEachHost,
  retryUntilTimeout,
  throwIfProblem,
  withErrorNote,
  withHosts,
} from "../each-host.ts";
import { callWithTimeout, readDaemon } from "../examine-hosts.ts";
import { parseLifecycleFlags, type RebootFlags } from "../host-flags.ts";
import { bootIdFile } from "../host-info.ts";
import { NodeLogins } from "../node-logins.ts";
import { managersAmong } from "../plan-managers.ts";
import {
  hasJustRebooted,
  isRebooting,
  originalNodeSpec,
  rebootMarkOf,
  withRebootMark,
} from "../progress-labels.ts";
import { isNodeHealthy, nextNode, nodeDisplayName } from "../upgrade-order.ts";
import { checkNodes, forecastNodeLoss, gracefulShutdownRisks } from "./forecast.ts";
import { concurrentRebootProblem, planRebootSteps, quorumProblem } from "./plan-reboot.ts";
import { pinnedTexts } from "./plan-retirement.ts";
import { awaitDaemon, rebootHost } from "./reboot-host.ts";
import { awaitServices, countTasks, spreadReplicas } from "./settle-services.ts";

interface RebootRun {
  /** Switched to another manager before the connected one reboots. */
  session: Session;
  readonly logins: NodeLogins;
  readonly timeoutMs: number;
  readonly movesVolumes: boolean;
}

/**
 * How long a resumed run waits for services. It is short, because the run cannot know whether they were healthy before.
 */
const resumeMsMax = 60_000;

/**
 * Runs `node reboot`. Each node's pre-reboot boot ID stays in a label until all are done, so a resumed run never
 * reboots a node twice.
 */
export async function rebootNodes(
  session: Session,
  refs: readonly string[],
  flags: RebootFlags,
): Promise<void> {
  const { timeoutMs, user } = parseLifecycleFlags(flags);
  const hasValidSelection = refs.length > 0 ? !flags.all : flags.all || flags.ifNeeded;
  if (!hasValidSelection)
    throw invalidArgument("either name the nodes, or give --all or --if-needed");
  await withHosts(session, [], async (_, open) => {
    const run: RebootRun = {
      session,
      logins: new NodeLogins(session, open, user),
      timeoutMs,
      movesVolumes: flags.moveVolumes === true,
    };
    const { chosen, pending } = await withErrorNote(
      "No host was rebooted. To leave one out, name the others; --ssh-user names another login.",
      () => preflight(run, refs, flags),
    );
    if (chosen.length === 0) return session.print("No host needs a reboot.");
    const waiting = new Set(pending.map(({ ID }) => ID));
    const namesOf = (nodes: readonly NodeJson[]) => nodes.map(nodeDisplayName).join(", ") || "none";
    const rebootedNames = () => namesOf(chosen.filter(({ ID }) => !waiting.has(ID)));
    const waitingNames = () => namesOf(chosen.filter(({ ID }) => waiting.has(ID)));
    await withErrorNote(
      () =>
        `Rebooted: ${rebootedNames()}. Not finished: ${waitingNames()}. The same command continues, and gives each node its role and availability back.`,
      async () => {
        // Record the current boot IDs in the nodes' reboot labels ("marks").
        for (const node of pending.filter((candidate) => !isRebooting(candidate))) {
          const { bootId } = (await run.logins.hostOf(node)).info;
          await changeNode(session, node, (Spec) =>
            isRebooting({ ...node, Spec }) ? Spec : withRebootMark(Spec, { bootId, steps: [] }),
          );
        }
        // Rebalance first, so that a host that reboots without a drain does not hold all replicas of a service.
        if (!pending.some(isRebooting)) await spreadReplicas(session, timeoutMs);
        for (;;) {
          const nodes = await readNodes(run.session);
          // Finish an interrupted reboot first.
          const node =
            nodes.find((candidate) => waiting.has(candidate.ID) && isRebooting(candidate)) ??
            nextNode(nodes, [...waiting]);
          if (node === undefined) break;
          await forEachHost(session, [{ name: nodeDisplayName(node) }], () =>
            rebootNode(run, node, nodes),
          );
          waiting.delete(node.ID);
          await spreadReplicas(run.session, timeoutMs);
        }
        for (const node of chosen)
          await changeNode(run.session, node, (spec) => withRebootMark(spec, undefined));
      },
    );
    if (run.session !== session) await refreshContext(session.client.endpoint.context);
    session.print(`Rebooted: ${rebootedNames()}.`);
  });
}

/**
 * Selects and checks the nodes, and asks for confirmation. `pending` are the `chosen` nodes that no earlier run has
 * finished.
 */
async function preflight(
  run: RebootRun,
  refs: readonly string[],
  flags: RebootFlags,
): Promise<{ chosen: NodeJson[]; pending: NodeJson[] }> {
  const { session, logins } = run;
  const ids: string[] = [];
  for (const ref of refs) ids.push((await readNode(session, await nodeRefOf(session, ref))).ID);
  const nodes = (await readNodes(session)).sort((a, b) =>
    compareNames(nodeDisplayName(a), nodeDisplayName(b)),
  );
  const named = nodes.filter(({ ID }) => refs.length === 0 || ids.includes(ID));
  session.print(`Checking ${named.map(nodeDisplayName).join(", ")}`);
  // Only the full check reports `NeedsReboot`.
  const needsFullCheck = flags.ifNeeded || named.some(rebootMarkOf);
  const checks = await checkNodes(session, { brief: !needsFullCheck });
  const checkOf = (node: NodeJson) => checks.find(({ ID }) => ID === node.ID);
  const chosen = named.filter(
    (node) => !flags.ifNeeded || checkOf(node)?.NeedsReboot || rebootMarkOf(node),
  );
  const unreported = named.filter(
    (node) => !chosen.includes(node) && checkOf(node)?.NeedsReboot === undefined,
  );
  for (const node of unreported)
    session.warn(
      `${nodeDisplayName(node)} is left out, because it has not said whether it needs a reboot`,
    );
  if (chosen.length > 0) throwIfProblem(concurrentRebootProblem(chosen, nodes));

  const localBootId = (await readFile(bootIdFile, "utf8").catch(() => "")).trim();
  const finished = new Set<NodeJson>();
  const checkHost = async ({ node, name }: { node: NodeJson; name: string }): Promise<void> => {
    // Skip the quorum check when resuming: a manager that an earlier run left locked is restored before the others
    // reboot.
    if (!chosen.some(isRebooting)) throwIfProblem(quorumProblem(node, nodes));
    const { bootId } = (await logins.hostOf(node)).info;
    const mark = rebootMarkOf(node);
    const hasRebooted = mark !== undefined && mark.bootId !== bootId;
    if (bootId === "") throw new Error(`it has no ${bootIdFile}, which would show its reboot.`);
    if (bootId === localBootId && !hasRebooted)
      throw new Error(
        "this command runs on that host, and would end with it.\nRun it on another machine.",
      );
    // Skip a node whose reboot an earlier run completed. Without --if-needed, only a recent reboot counts.
    if (!hasRebooted || isRebooting(node) || checkOf(node)?.NeedsReboot) return;
    if (!flags.ifNeeded && !hasJustRebooted(node, session.now())) return;
    finished.add(node);
    session.print(`${name} has rebooted since an unfinished run of this command began`);
  };
  await forEachHost(
    session,
    chosen.map((node) => ({ node, name: nodeDisplayName(node) })),
    checkHost,
    process.stdin.isTTY ? 1 : undefined, // One at a time on a terminal, because ssh and sudo may prompt.
  );
  const pending = chosen.filter((node) => !finished.has(node));
  for (const node of pending) {
    const loss = checkOf(node)?.Loss;
    if (loss === undefined) continue;
    const name = nodeDisplayName(node);
    const isDrained = planRebootSteps(node, nodes, loss, run.movesVolumes).includes("drained");
    // Skip this when resuming: a node that an earlier run left drained may later be able to take the volumes.
    if (isDrained && run.movesVolumes && !pending.some(isRebooting))
      await checkMoves(session, node);
    const pauses = isDrained ? [] : loss.Pauses;
    for (const { Service, Resumes } of pauses)
      session.warn(
        `${Service} ${Resumes ? `may pause until it has started on another host than ${name}` : `pauses until ${name} is back`}`,
      );
    for (const { Text } of gracefulShutdownRisks(loss)) session.warn(`without ${name}: ${Text}`);
    await warnOfLocalData(session, node.ID, name);
    if (loss.Quorum?.Managers === 1) await warnOfOnlyManager(session, name);
  }
  if (pending.length > 0)
    await confirm(`Reboot ${pending.map(nodeDisplayName).join(", ")}?`, flags);
  return { chosen, pending };
}

// Throws if a volume cannot be moved. Ignores unused volumes, which a drain leaves in place.
async function checkMoves(session: Session, node: NodeJson): Promise<void> {
  const { Volumes } = await forecastNodeLoss(session, node);
  const { unused } = await readLeavingVolumes(session, node.ID);
  const pinned = pinnedTexts(
    Volumes.filter(({ Volume }) => !unused.some(({ ID }) => ID === Volume)),
  );
  if (pinned.length === 0) return;
  const list = [`Not everything can leave ${nodeDisplayName(node)}:`, ...pinned].join("\n  ");
  throw new Error(`${list}\nWithout --move-volumes, their services wait until the host is back.`);
}

async function warnOfOnlyManager(session: Session, name: string): Promise<void> {
  session.warn(`${name} is the only manager, so the swarm takes no commands until it is back`);
  for (const { ID, Hostname, Labels, Users } of await listVolumes(session, {})) {
    const { restoreAfter = "off" } = volumeSettingsIn(Labels);
    if (restoreAfter === "off" || Hostname === name || Users.length === 0) continue;
    session.warn(
      `the tasks of volume ${ID} on ${Hostname} stop if ${name} is away for most of its restore-after, ${restoreAfter}`,
    );
  }
  if ((await callWithTimeout(session.client.swarm.unlockKey)).UnlockKey)
    session.warn(
      `if this command is interrupted, ${name} stays locked until "skep swarm unlock" gets the key that "skep swarm unlock-key" shows now`,
    );
}

async function rebootNode(
  run: RebootRun,
  node: NodeJson,
  nodes: readonly NodeJson[],
): Promise<void> {
  const { logins, timeoutMs } = run;
  const name = nodeDisplayName(node);
  const host = await logins.hostOf(node);
  const bootId = rebootMarkOf(node)?.bootId ?? host.info.bootId;
  const needsReboot = bootId === host.info.bootId;
  const isConnectedNode = (await readDaemon(run.session.client)).nodeId === node.ID;
  const isOnlyManager = managersAmong(nodes).length === 1;
  if (needsReboot && isConnectedNode && !isOnlyManager) {
    const other = await logins.sessionWithout(node, nodes);
    if (other === undefined)
      throw new Error(
        "this command talks to it, and cannot log in to another manager.\nName one with --host, or another login with --ssh-user.",
      );
    run.session = other;
  }
  const { UnlockKey } = await withRetry(run.session, () =>
    callWithTimeout(run.session.client.swarm.unlockKey),
  );
  const tasksBefore = await countTasks(run.session);
  if (needsReboot) {
    await drainAndDemote(run, node, nodes, bootId);
    await rebootHost(run.session, node, host, timeoutMs);
    if (isConnectedNode && isOnlyManager)
      run.session = { ...run.session, client: host.remote.client };
  }
  const { session } = run;
  // Pass the node as marked "begun", so that a locked daemon is accepted and unlocked.
  await awaitDaemon(
    session,
    { ...node, Spec: withRebootMark(node.Spec, { bootId, steps: ["begun"] }) },
    host.remote,
    UnlockKey,
    timeoutMs,
  );
  await changeNode(session, node, (spec) =>
    withRebootMark(originalNodeSpec(spec), { bootId, steps: ["begun"] }),
  );
  await retryUntilTimeout(session, timeoutMs, async () => {
    if (!isNodeHealthy(await readNode(session, node.ID)))
      throw new Error('its node has not become ready.\n"skep system doctor" there says why.');
  });
  session.print(`${name} is back`);
  await awaitServices(session, tasksBefore, timeoutMs);
  // When resuming, `tasksBefore` was counted mid-reboot and may be too low, so also wait for the desired counts.
  if (isRebooting(node)) {
    const all = await countTasks(session, "DesiredTasks");
    await awaitServices(session, all, Math.min(timeoutMs, resumeMsMax)).catch((error: unknown) =>
      session.warn(errorMessage(error)),
    );
  }
  await changeNode(session, node, (spec) =>
    withRebootMark(spec, { bootId, steps: [], finishedAtMs: session.now() }),
  );
}

async function drainAndDemote(
  { session, timeoutMs, movesVolumes }: RebootRun,
  node: NodeJson,
  nodes: readonly NodeJson[],
  bootId: string,
): Promise<void> {
  const name = nodeDisplayName(node);
  throwIfProblem(quorumProblem(node, nodes));
  const steps = planRebootSteps(node, nodes, await forecastNodeLoss(session, node), movesVolumes);
  const tasksBefore = await countTasks(session);
  await changeNode(session, node, (spec) => withRebootMark(spec, { bootId, steps }));
  // Write the label first, then read the others, so that of two concurrent commands at least one sees the conflict.
  const conflict = concurrentRebootProblem([node], await readNodes(session));
  if (conflict !== undefined)
    await changeNode(session, node, (spec) =>
      withRebootMark(originalNodeSpec(spec), { bootId, steps: [] }),
    );
  throwIfProblem(conflict);
  if (steps.includes("drained")) {
    session.print(`${name}: moving its tasks away`);
    await changeNode(session, node, (spec) => ({ ...spec, Availability: "drain" }));
    const blockedAdvice = `To reboot it with them, run "skep node drain --stop-blocked ${name}" first.`;
    await waitUntilEmpty(session, node.ID, name, { idleMs: timeoutMs, blockedAdvice });
    await awaitServices(session, tasksBefore, timeoutMs);
  }
  if (steps.includes("demoted")) {
    session.print(`${name}: leaving its vote to the other manager until it is back`);
    await setRoleAndWait(session, node, "worker");
  }
  // Check again, because the drain may have taken a long time.
  throwIfProblem(quorumProblem(node, await readNodes(session)));
}
