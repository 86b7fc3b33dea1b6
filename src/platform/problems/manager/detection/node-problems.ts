import { elapsedInWords } from "../../../../base/elapsed.ts";
import { outdatedText, outdatedVersionOf } from "../../../../base/version-skew.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { isLeftBehind } from "../../../../manager/membership/removed-members.ts";
import { defaultSwarmPort } from "../../../../model/defaults.ts";
import { isAhead, olderStateText } from "../../../../model/node-history.ts";
import { diskFaultIn, isDiskShortage, shortagesOf } from "../../../../model/pressure.ts";
import { isUpOn } from "../../../../model/unreachable.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { nodeListText } from "../../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { movedManagersAdvice, type OwnAddresses, ownAddressAdvice } from "./address-changes.ts";
import { escalateIf } from "./levels.ts";
import { nodeSubject, problemOf, swarmSubject } from "./problem.ts";

/** Reports a node that is down, has a failing disk, or is under resource pressure. */
export function nodeProblems(view: StoreView, node: Node): Problem[] {
  const name = hostnameOf(node);
  const subject = nodeSubject(node);
  if (isAhead(node)) return [problemOf(subject, "node-ahead", olderStateText(`node ${name}`))];
  if (node.status?.state === "DOWN") {
    if (!isReportedDown(view, node)) return [];
    const liveTasks = view.tasksOfNode(node.id).filter((task) => isUpOn(node, task));
    const isDrained = node.spec?.availability === "DRAIN";
    const jobAdvice =
      !isDrained && liveTasks.some(({ jobIteration }) => jobIteration)
        ? `. To stop waiting for its jobs, run "skep node update --availability drain ${name}"`
        : "";
    const text = [`node ${name} is down`, node.status.message].filter(Boolean).join(": ");
    if (isLeftBehind(view.cluster(), node.id)) {
      const wayOut = `to use its host and its volumes again, run "skep swarm leave --force" there, and join it. Then, or if the host is lost, run "skep node rm ${node.id}"`;
      return [problemOf(subject, "node-down", `${text}: ${wayOut}`)];
    }
    const refusal = outdatedNodeText(node, "it") ?? node.status.clockRefusal;
    if (refusal !== undefined)
      return [problemOf(subject, "node-down", `node ${name} is down: ${refusal}`)];
    // Only a manager itself knows that its Raft log has lost entries, and a restart does not bring them back.
    const firstStep = node.managerStatus
      ? 'do what "skep info" says there, as after a return to a snapshot; if it reports no error, '
      : "";
    const advice = node.status.hostAnswers
      ? `; its host still answers, ${describeTaskReachability(view, node)}: ${firstStep}run "systemctl restart skepd" there, and check that it reaches the managers' port, usually ${defaultSwarmPort}/tcp${jobAdvice}`
      : "";
    return [problemOf(subject, "node-down", text + (movedManagersAdvice(view) || advice))];
  }
  const fault = diskFaultIn(shortagesOf(node));
  if (fault !== undefined) {
    const text = `node ${name} cannot write: ${fault.message}; before you restart it, move its tasks and volumes with "skep node drain --wait ${name}"`;
    return [problemOf(subject, "node-disk", text)];
  }
  const shortages = shortagesOf(node).map(({ message }) => message);
  if (shortages.length === 0) return [];
  const usedUp = shortagesOf(node).filter(({ isUsedUp }) => isUsedUp);
  const diskAdvice = usedUp.some(isDiskShortage)
    ? '; "skep system df --verbose" shows what takes the space: if it is a running task, restart only its service, or scale that to 0 and back'
    : "";
  const text = `node ${name} is under pressure: ${shortages.join("; ")}${diskAdvice}`;
  return [escalateIf(usedUp.length > 0, "critical", problemOf(subject, "node-pressure", text))];
}

/** Whether the node is down, and that is a problem. A drained node may be off on purpose. */
export function isReportedDown(view: StoreView, node: Node): boolean {
  if (node.status?.state !== "DOWN") return false;
  if (node.spec?.availability !== "DRAIN") return true;
  return view.tasksOfNode(node.id).some((task) => isUpOn(node, task));
}

/** Reports nodes with clock skew. */
export function clockProblems(view: StoreView): Problem[] {
  return (view.cluster()?.agreedTime?.wrongClocks ?? []).flatMap(({ nodeId, aheadMs }) => {
    const node = view.get("node", nodeId);
    if (node === undefined) return [];
    const name = hostnameOf(node);
    const how = `${elapsedInWords(Math.abs(aheadMs)).toLowerCase()} ${aheadMs > 0 ? "ahead of" : "behind"}`;
    const text = `the clock of node ${name} is ${how} the others: check it with "timedatectl"`;
    return problemOf(nodeSubject(node), "node-clock", text);
  });
}

/** Reports a cluster clock that is far from the agreed time. It can only be behind while the leader's own clock is. */
export function swarmClockProblems(view: StoreView): Problem[] {
  const aheadMs = view.cluster()?.agreedTime?.clusterAheadMs ?? 0;
  if (aheadMs === 0) return [];
  const distance = elapsedInWords(Math.abs(aheadMs)).toLowerCase();
  const text =
    aheadMs > 0
      ? `the swarm's clock is ${distance} ahead of most nodes, so scheduled jobs run at the wrong times; once the clocks of the managers are right, run "skep swarm reset-clock"`
      : `the swarm's clock is ${distance} behind most nodes, so scheduled jobs run late; correct the clock of the leader, with "timedatectl set-ntp true"`;
  return [problemOf(swarmSubject, "swarm-clock", text)];
}

/**
 * The only problem that a manager without a leader reports, because the rest of its state may be stale. `self` is that
 * manager, at its advertised address.
 */
export function noLeaderProblem(view: StoreView, self?: OwnAddresses): Problem {
  const voters = votersOf(view);
  const addressAdvice = ownAddressAdvice(view, self);
  const start = addressAdvice ? `${addressAdvice}. Otherwise start` : "Start";
  const need =
    voters.length > 1
      ? `${majorityOf(voters)} of the managers ${namesOf(voters)} must run and reach each other. ${start} the missing ones; if they are lost for good, run "skep swarm init --force-new-cluster" as root on one that is left`
      : 'its manager cannot write or is still starting; run "skep system doctor" there';
  const fencing = [...view.all("volume")].some(({ home }) => home?.lease)
    ? ", and tasks whose volumes have restore-after stop unless they reach the hosts of most managers"
    : "";
  const refusals = voters
    .filter(({ id }) => id !== self?.nodeId)
    .flatMap((node) => outdatedNodeText(node, `manager ${hostnameOf(node)}`) ?? [])
    .map((refusal) => `${refusal}; `);
  const text = `the swarm has no leader, so nothing is changed or rescheduled${fencing}: ${refusals.join("")}${self?.clockRefusal ?? need}`;
  return problemOf(swarmSubject, "no-leader", text);
}

/** The managers that have a vote. */
export function votersOf(view: StoreView): Node[] {
  return [...view.all("node")].filter(
    ({ managerStatus: status }) =>
      status !== null && status.reachability !== "REACHABILITY_UNKNOWN",
  );
}

/** The voters that the leader cannot reach. */
export function missingManagersOf(view: StoreView): Node[] {
  return votersOf(view).filter((node) => node.managerStatus?.reachability === "UNREACHABLE");
}

export function majorityOf(voters: readonly Node[]): number {
  return Math.floor(voters.length / 2) + 1;
}

export function namesOf(nodes: readonly Node[]): string {
  return nodes
    .map(hostnameOf)
    .sort((a, b) => a.localeCompare(b))
    .join(", ");
}

// A broken data path to a down node is only mentioned here, because restarting the daemon may repair it.
function describeTaskReachability(view: StoreView, { id }: Node): string {
  const cutOff = [...view.all("node")].filter(
    ({ status, description }) =>
      status?.state !== "DOWN" &&
      description?.dataPaths?.broken.some((path) => path.nodeId === id && !path.passesSmallPackets),
  );
  if (cutOff.length === 0) return "so its tasks run on";
  return `but the data path from ${nodeListText(cutOff)} to its tasks is broken`;
}

/** The refusal of a node whose last recorded version is older than the previous release. */
export function outdatedNodeText({ description }: Node, subject: string): string | undefined {
  const version = outdatedVersionOf(description?.engine?.engineVersion);
  return version === undefined ? undefined : outdatedText(subject, version);
}
