import { stopsBlocked } from "../../api/syntax/drain-label.ts";
import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import { taskReason } from "../../api/wire/reasons.ts";
import { hasEnded, type TaskJson } from "../../api/wire/task.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { fetchLines } from "../../client/text/fetch-texts.ts";
import { progressLine } from "../../client/text/volume-texts.ts";
import { pause } from "../pause.ts";
import { progressReporter } from "../progress.ts";
import { withRetry } from "../retry-request.ts";
import { objectNames, taskLabel } from "../services/task-labels.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import { readTaskFetches } from "../wait/task-fetches.ts";
import { waitForRestarts } from "../wait/wait-for-restarts.ts";
import { awaitAddressesGone } from "./floating-addresses.ts";
import { readLeavingVolumes } from "./leaving-volumes.ts";

interface DrainWait {
  readonly timeoutMs?: number | undefined;
  /** The timeout used if `timeoutMs` is unset. It is reset while a volume is being transferred. */
  readonly idleMs?: number;
  /**
   * Advice to give if volumes cannot be moved. Set by commands that handle the remaining volumes themselves, which
   * also suppresses the warning about unused volumes.
   */
  readonly blockedAdvice?: string;
  /** Also wait for the moved services to run on their new nodes. Commands that drain as one step check that later. */
  readonly awaitsServices?: boolean;
}

const pollMs = 250;
const defaultTimeoutMs = 600_000;
/** How long the leader may take to start a volume move. A blocker that lasts longer is considered permanent. */
const decisionMs = 3_000;

/** Reports what will happen to a just-drained node's volumes, without waiting for them to move. */
export async function reportVolumes(
  session: OperationSession,
  nodeId: string,
  name: string,
): Promise<void> {
  const read = () => withRetry(session, () => readDrainState(session, nodeId));
  let volumes = await read();
  for (let waitedMs = 0; waitedMs < decisionMs; waitedMs += pollMs) {
    if (volumes.moving.every(({ Transfer }) => Transfer !== undefined)) break;
    if (!(await pause(session.interrupted, pollMs))) return;
    volumes = await read();
  }
  for (const volume of volumes.moving) session.emit(notice(escapeControl(progressLine(volume))));
  if (volumes.moving.length > 0) {
    session.emit(
      notice(
        `Keep ${name} running until its volumes have left: \`skep node drain --wait ${name}\` waits for that.`,
      ),
    );
  }
  if (volumes.isDown && volumes.running.length + volumes.unconfirmed.length > 0)
    session.emit(warning(unconfirmedText(name)));
  for (const run of volumes.runs) session.emit(warning(runText(run, name)));
  for (const { Note } of volumes.stuck) session.emit(warning(Note));
  warnOfStayingVolumes(session, name, volumes.staying);
  warnOfUnusedVolumes(session, name, volumes.unused);
}

/** Waits for a drain, and reports its progress. Ctrl-C ends only the waiting. */
export async function waitUntilEmpty(
  session: OperationSession,
  nodeId: string,
  name: string,
  { timeoutMs, idleMs = defaultTimeoutMs, blockedAdvice, awaitsServices }: DrainWait,
): Promise<void> {
  const showProgress = progressReporter(session);
  const services = new Set<string>();
  const seenMoving = new Set<string>();
  let startMs = session.now();
  let lastUnblockedAtMs = startMs;
  for (;;) {
    const state = await withRetry(session, () => readDrainState(session, nodeId));
    const { running, unconfirmed, isDown, moving, stuck, staying, unused, moved, runs } = state;
    for (const { ServiceID } of [...running, ...unconfirmed]) services.add(ServiceID ?? "");
    for (const { ID } of moving) seenMoving.add(ID);
    const arrived = moved.filter(({ ID }) => seenMoving.has(ID));
    const fetches = fetchLines(await readTaskFetches(session, services));
    const lines = [
      `${running.length} tasks on ${name}${isDown ? ", which is down" : ""}`,
      ...runs.map((run) => runText(run, name)),
      ...[...arrived, ...moving].map(progressLine),
    ];
    showProgress([...lines, ...fetches.lines], [...lines, ...fetches.logLines]);
    // A "switching" volume has not yet finished changing over to its new copy.
    const isSwitching = arrived.some(({ State }) => State === "switching");
    if (running.length + runs.length + moving.length + stuck.length === 0 && !isSwitching) {
      if (unconfirmed.length > 0) session.emit(warning(unconfirmedText(name)));
      warnOfStayingVolumes(session, name, staying);
      if (blockedAdvice === undefined) warnOfUnusedVolumes(session, name, unused);
      await awaitAddressesGone(session, nodeId);
      const unplaced = await warnOfUnplaced(session, services);
      const isMoved = ({ ID }: { ID: string }) => services.has(ID) && !unplaced.includes(ID);
      const untilMs = startMs + (timeoutMs ?? idleMs);
      if (awaitsServices) await waitForRestarts(session, isMoved, { untilMs, logsFetches: true });
      return;
    }
    if (stuck.length === 0) lastUnblockedAtMs = session.now();
    if (session.now() - lastUnblockedAtMs > decisionMs) {
      const defaultAdvice =
        "To stop these tasks and leave their data on the node, add --stop-blocked.";
      const advice = stuck.some(isBlocked) ? [blockedAdvice ?? defaultAdvice] : [];
      throw new Error(
        [`${name} cannot be emptied:`, ...stuck.map(({ Note }) => Note), ...advice].join("\n"),
      );
    }
    if (timeoutMs === undefined && moving.some(({ Transfer }) => Transfer)) startMs = session.now();
    if (session.now() - startMs > (timeoutMs ?? idleMs)) {
      if (runs[0] !== undefined) throw new Error(runText(runs[0], name));
      throw new Error(
        moving.length > 0
          ? `${name} still has ${volumesPhrase(moving)}; the drain continues, look at skep volume ls --cluster`
          : `${running.length} tasks still run on ${name}; look at skep node ps ${name}`,
      );
    }
    if (!(await pause(session.interrupted, pollMs))) {
      session.emit(notice("Operation continuing in background."));
      return;
    }
  }
}

/**
 * Reads what is left on the node. `stuck` are the volumes and host-path tasks that hold up the drain. With
 * --stop-blocked, blocked volumes count as `staying` instead.
 */
async function readDrainState(session: OperationSession, nodeId: string) {
  const filters = encodeFilters({ node: [nodeId] });
  const tasks = await session.client.tasks.list({ filters });
  // The node may be removed while this command waits.
  const node = await session.client.nodes.inspect(nodeId).catch(ignoring(404));
  const isDown = node?.Status.State === "down";
  // A down node cannot confirm that tasks stopped, so go by their desired state.
  const isUnconfirmed = ({ DesiredState }: TaskJson) =>
    isDown && (DesiredState === "shutdown" || DesiredState === "remove");
  const live = tasks.filter((task) => !hasEnded(task));
  const running = live.filter((task) => !isUnconfirmed(task));
  const volumes = await readLeavingVolumes(session, nodeId);
  const hostPathErrors = new Set(
    running
      .filter((task) => taskReason(task) === "host-path")
      .map(({ Status }) => Status.Err ?? ""),
  );
  const stuck = [
    ...volumes.stuck,
    ...[...hostPathErrors].map((Note) => ({ Note, State: "blocked" })),
  ];
  const stays = (item: { State: string }) =>
    isBlocked(item) && stopsBlocked(node?.Spec.Labels ?? {});
  return {
    running,
    runs: isDown ? [] : await detachedRunsOn(session, nodeId),
    isDown,
    unconfirmed: live.filter(isUnconfirmed),
    ...volumes,
    stuck: stuck.filter((item) => !stays(item)),
    staying: volumes.stuck.filter(stays),
  };
}

// A detached command cannot move, since it must not start twice. A drain lets it finish.
async function detachedRunsOn({ client }: OperationSession, nodeId: string): Promise<string[]> {
  const runs = (await client.jobRuns.list().catch(ignoring(404))) ?? [];
  return runs
    .filter(({ Kind, EndedAt }) => Kind === "detached" && EndedAt === undefined)
    .flatMap(({ Name, Tasks }) => (Tasks[0]?.NodeID === nodeId ? Name : []));
}

function runText(run: string, name: string): string {
  return `run ${run} stays on ${name} until it ends; to stop it, run "skep job cancel ${run}"`;
}

function unconfirmedText(name: string): string {
  return `${name} is down, so it cannot stop its tasks; if its host is still up, their containers run until its daemon reaches the managers`;
}

function isBlocked({ State }: { readonly State: string }): boolean {
  return State === "blocked";
}

function warnOfStayingVolumes(
  session: OperationSession,
  name: string,
  staying: readonly ClusterVolumeJson[],
): void {
  if (staying.length === 0) return;
  session.emit(
    warning(
      `${name} keeps ${volumesPhrase(staying)}, whose tasks wait for \`skep node update --availability active ${name}\``,
    ),
  );
}

function warnOfUnusedVolumes(
  session: OperationSession,
  name: string,
  unused: readonly ClusterVolumeJson[],
): void {
  for (const { Note } of unused) if (Note) session.emit(warning(Note));
  const unreferenced = unused.filter(({ Note }) => !Note);
  if (unreferenced.length === 0) return;
  const moves = unreferenced.map(({ ID }) => `\n    skep volume move ${ID} NODE`).join("");
  session.emit(
    warning(
      `${name} keeps ${volumesPhrase(unreferenced)}, which no service names\n  To move the data to a node of your choice:${moves}`,
    ),
  );
}

function volumesPhrase(volumes: readonly ClusterVolumeJson[]): string {
  return `the volume${volumes.length > 1 ? "s" : ""} ${volumes.map(({ ID }) => ID).join(", ")}`;
}

// Warns of tasks that had to leave the node and do not fit on any other. Returns the IDs of their services.
async function warnOfUnplaced(
  session: OperationSession,
  services: ReadonlySet<string>,
): Promise<string[]> {
  const tasks = await session.client.tasks.list({
    filters: encodeFilters({ "desired-state": ["running"] }),
  });
  const unplaced = tasks.filter(
    ({ ServiceID, NodeID, Status }) =>
      services.has(ServiceID ?? "") && (NodeID ?? "") === "" && (Status.Err ?? "") !== "",
  );
  if (unplaced.length === 0) return [];
  const names = await objectNames(session);
  for (const task of unplaced) {
    session.emit(
      warning(`${taskLabel(task, names.services)} has no node: ${task.Status.Err ?? ""}`),
    );
  }
  return unplaced.map(({ ServiceID = "" }) => ServiceID);
}
