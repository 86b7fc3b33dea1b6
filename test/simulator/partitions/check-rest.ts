import type { Service } from "../../../src/gen/skep/Service.ts";
import { fitsNowhere } from "../../../src/manager/orchestrator/handover/handover.ts";
import {
  hasEnded,
  observedState,
  shouldRun,
} from "../../../src/manager/orchestrator/task-queries.ts";
import { findDuplicateAllocation } from "../../support/fakes/duplicate-allocation.ts";
import { whyOutdated } from "./check-addresses.ts";
import { problemsOf } from "./check-problems.ts";
import { type Run, runName, slotName } from "./ground.ts";
import type { Witness } from "./witness.ts";
import { hasHealthCheck, rejectedName, reservedBytesOf, roomFor, volumeName } from "./workloads.ts";

/** Describes what is not as the user has asked for; undefined if all is. */
export function whyNotAtRest(witness: Witness): string | undefined {
  const { view, leader } = witness;
  if (leader === undefined) return "there is no leader";
  const node = [...view.all("node")].find(({ status }) => status?.state !== "READY_NODE");
  if (node) return `${node.id} is ${node.status?.state}`;
  const outdated = whyOutdated(witness);
  if (outdated) return outdated;
  const forwarder = [...view.all("task")].find(({ forwarding }) => forwarding);
  if (forwarder) return `${slotName(forwarder)} still forwards requests`;
  const short = new Set([view.byName("service", rejectedName)?.id]);
  for (const service of witness.services) {
    const runs = witness.ground.running(service.id);
    const done = witness.ground.runs.filter(
      ({ task, end }) => task.serviceId === service.id && end === "completed",
    );
    const slots = new Set([...runs, ...done].map(({ task }) => slotName(task)));
    const { least, most } = expectedOf(witness, service);
    if (slots.size < least || slots.size > most)
      return `${service.spec?.annotations?.name} fills ${slots.size} of ${most} slots`;
    if (least < most) short.add(service.id);
    const why = whyUnsettled(witness, service, runs) ?? whyNotSpread(witness, service, runs);
    if (why) return why;
  }
  // Frequent elections and crashes stay a problem for some minutes.
  const crashed = witness.ground.runs.flatMap((run) =>
    run.lackedDependency ? run.task.serviceId : [],
  );
  // Only the user can give up a removed node's volume, or a copy from before a failover.
  const volume = view.get("volume", volumeName);
  const needsUser = volume?.home && !witness.isMember(volume.home.nodeId);
  const problem = problemsOf(witness)
    .filter(({ id, kind }) => kind !== "volume" || !(needsUser || id.includes("newer-writes")))
    .find(
      ({ objectId, kind }) =>
        !short.has(objectId) && !crashed.includes(objectId) && kind !== "elections",
    );
  return problem ? `a problem is left: ${problem.text}` : findDuplicateAllocation(view);
}

function expectedOf(witness: Witness, { id, spec }: Service): { least: number; most: number } {
  const { activeHosts, ground, view } = witness;
  const most =
    spec?.replicated?.replicas ?? spec?.replicatedJob?.totalCompletions ?? activeHosts.length;
  const home = spec?.task?.container?.mounts.length && view.get("volume", volumeName)?.home?.nodeId;
  if (home && !witness.isMember(home)) return { least: 0, most };
  const lacksMemory =
    reservedBytesOf(spec?.task) > 0 && !witness.hasRoom(id, home ? [home] : activeHosts);
  if (lacksMemory && !witness.initialHosts.has(id)) return { least: 0, most };
  const spent = ground.runs.filter(
    ({ task, end }) => task.serviceId === id && end && !witness.mustRecover(task),
  );
  // Such a task is not replaced even if its node went down before it could start it.
  const unstarted = view
    .tasksOfService(id)
    .filter((task) => task.spec?.restart?.condition === "RESTART_NONE" && task.nodeId !== "")
    .filter((task) => !shouldRun(task) && !ground.runs.some((run) => run.task.id === task.id));
  const empty = new Set([...spent.map(({ task }) => task), ...unstarted].map(slotName)).size;
  return { least: Math.min(most - empty, roomFor(spec?.task?.placement, activeHosts)), most };
}

function whyUnsettled(
  witness: Witness,
  { id, spec, updateStatus }: Service,
  runs: readonly Run[],
): string | undefined {
  const { view, hosts, activeHosts } = witness;
  // An update waits while its next task fits nowhere.
  const mayWait =
    (reservedBytesOf(spec?.task) > 0 && !witness.hasRoom(id, activeHosts)) ||
    roomFor(spec?.task?.placement, activeHosts) < (spec?.replicated?.replicas ?? 0);
  for (const run of runs) {
    const { task } = run;
    const stored = view.get("task", task.id);
    if (!stored || !shouldRun(stored) || observedState(stored) !== "RUNNING")
      return `${runName(run)} runs, but the leader does not count it`;
    if (stored.moving) return `${runName(run)} is being moved`;
    if (run.hungAtMs && hasHealthCheck(task.spec)) return `${runName(run)} hangs`;
    if (witness.isUnwanted(run) && !mayWait) return `${runName(run)} should have ended`;
    if (witness.ground.runsOfSlot(task).some((other) => other !== run && !other.end))
      return `${slotName(task)} runs twice`;
    const client = hosts.find(
      ({ name, backends }) =>
        witness.isMember(name) && !backends.some(({ taskId }) => taskId === task.id),
    );
    if (client && !task.jobIteration) return `${client.name} does not use ${runName(run)}`;
    const beside = runs.filter(({ host }) => host === run.host);
    if (beside.length > roomFor(spec?.task?.placement, [run.host]))
      return `${runName(run)} has no room there`;
  }
  const ghost = view
    .tasksOfService(id)
    .find(
      (task) =>
        witness.isMember(task.nodeId) &&
        !hasEnded(task) &&
        !fitsNowhere(task) &&
        !runs.some((run) => run.task.id === task.id),
    );
  if (ghost)
    return `${slotName(ghost)} is ${observedState(ghost)} on ${ghost.nodeId} without a container`;
  const isUpdating = updateStatus?.state === "UPDATING" && runs.length > 0 && !mayWait;
  return isUpdating ? `the update of ${spec?.annotations?.name} goes on` : undefined;
}

function whyNotSpread(
  witness: Witness,
  { id, spec }: Service,
  runs: readonly Run[],
): string | undefined {
  const { ground, isColdStart } = witness;
  const before = witness.initialHosts.get(id);
  if (!spec?.replicated || before?.length !== runs.length) return undefined;
  const hasLostPower = ground.runs.some(({ end }) => end === "lost power");
  const hasCrashed =
    reservedBytesOf(spec.task) > 0 ? witness.changed.size > 0 : witness.changed.has(id);
  // As in Swarm, the replacements for a single host that has rebooted stay where they are.
  if (!isColdStart && (hasLostPower || hasCrashed)) return undefined;
  const countsOf = (hosts: readonly string[]) =>
    ground.names.map((name) => hosts.filter((host) => host === name).length);
  const [expected, counts] = [countsOf(before), countsOf(runs.map(({ host }) => host))];
  // The successor of a task that crashes may go to any host that is as good.
  const isSpread = Math.max(...counts) <= Math.max(...expected);
  const isAsBefore =
    isColdStart && !hasCrashed && runs.length === 1 ? `${counts}` === `${expected}` : isSpread;
  return isAsBefore
    ? undefined
    : `the replicas of ${spec.annotations?.name} are spread ${counts}, not ${expected}`;
}
