import { type Run, runName, slotName } from "./ground.ts";
import type { Witness } from "./witness.ts";
import { allowedHosts, reservedBytesOf } from "./workloads.ts";

/** The restart delay, and the time in which a node finds that no leader answers. */
const restartMs = 20_000;
/** Three heartbeats, or twice as many under a new leader, and a start. */
const failoverMs = 40_000;
const removalMs = 20_000;

/** Checks which containers start and stop. */
export class RunCheck {
  readonly #witness: Witness;
  /** Runs whose host no node in touch with the leader could reach for a while, so that it might have been dead. */
  readonly #unseen = new Set<Run>();
  readonly #unwanted = new Set<string>();

  constructor(witness: Witness) {
    this.#witness = witness;
    witness.ground.onRun = (run) => {
      if (run.end === undefined) this.#started(run);
      else if (run.end === "stopped") this.#stopped(run);
    };
  }

  check(): void {
    const witness = this.#witness;
    const { ground, leader } = witness;
    for (const run of ground.runs) {
      if (witness.isUnwanted(run) || this.#hasLostToOriginal(run)) this.#unwanted.add(run.task.id);
      if (run.task.jobIteration && leader && !this.#isSeen(run.host)) this.#unseen.add(run);
      if (run.end === "crashed" || run.end === "lost power") this.#awaitSuccessor(run);
      if (run.end || witness.isMember(run.host) || ground.away.has(run.host)) continue;
      if (leader && ground.passes("control", run.host, leader.name))
        witness.tolerate(removalMs, `${runName(run)} runs on, though its node was removed`);
    }
  }

  // A node that is out of touch learns of that much later, when the original may be gone.
  #hasLostToOriginal({ task, host, startMs }: Run): boolean {
    const { view, ground } = this.#witness;
    if (view.get("task", task.id)?.desiredState !== "REMOVE" || this.#witness.isInTouch(host, 0))
      return false;
    return ground
      .runsOfSlot(task)
      .some((other) => other.startMs < startMs && !other.end && !other.hungAtMs);
  }

  #isSeen(host: string): boolean {
    const witness = this.#witness;
    const { ground } = witness;
    if (witness.isInTouch(host)) return true;
    return ground.names.some(
      (other) =>
        other !== host && witness.isInTouch(other, 0) && ground.passes("data", other, host),
    );
  }

  #isWanted(run: Run): boolean {
    return !this.#unwanted.has(run.task.id) && !this.#witness.isUnwanted(run);
  }

  #awaitSuccessor(run: Run): void {
    const witness = this.#witness;
    const { ground } = witness;
    const { task, host } = run;
    const runs = ground.runsOfSlot(task);
    if (runs.at(-1) !== run || runs.some(({ end }) => !end || end === "completed")) return;
    if (!this.#isWanted(run) || !witness.mayRestart(task)) return;
    const placement = task.spec?.placement;
    const others = witness.activeHosts.filter((other) => other !== host);
    const usable = witness.activeHosts.filter((name) => witness.isInTouch(name));
    if (reservedBytesOf(task.spec) > 0 && !witness.hasRoom(task.serviceId, usable)) return;
    if (run.end === "crashed") {
      // Once the leader knows of the crash, the successor depends on the leader and on the node that it chooses.
      const isReported = witness.view.get("task", task.id)?.status?.state !== "RUNNING";
      const canAct = isReported
        ? witness.activeHosts.every((one) => witness.isInTouch(one))
        : !ground.away.has(host);
      if (canAct) witness.tolerate(restartMs, `${runName(run)} has crashed, and is not restarted`);
    } else if (placement?.maxReplicasPerNode === 0 && allowedHosts(placement, others).length > 0) {
      if (others.every((one) => witness.isInTouch(one, 0)))
        witness.tolerate(failoverMs, `${runName(run)} has lost power, and is not replaced`);
    }
  }

  #started(run: Run): void {
    const { ground, world } = this.#witness;
    const before = ground.runsOfSlot(run.task).filter((other) => other !== run);
    const own = before.filter(({ task }) => task.id === run.task.id);
    if (own.length > 0) world.count("restart without a leader");
    // A host that was taken for dead cannot know of the replacement.
    if (!run.task.jobIteration || own.some((one) => this.#unseen.has(one))) return;
    const first = before.find(
      (other) =>
        (!other.end || other.end === "completed") &&
        !this.#unseen.has(other) &&
        this.#isWanted(other),
    );
    if (first)
      world.report(
        `${slotName(run.task)} starts again, though it ran on, and ${first.host} answered`,
      );
  }

  #stopped(run: Run): void {
    const { ground, world } = this.#witness;
    if (!this.#isWanted(run) || run.hungAtMs) return;
    const runs = ground.runsOfSlot(run.task);
    const other = runs.findLast(({ end }) => !end || end === "completed");
    if (other === undefined && this.#makesRoom(run)) world.count("replacement preempted");
    else if (other === undefined && this.#swapsBack(run)) world.count("replicas swapped back");
    else if (other === undefined)
      world.report(`${runName(run)} is stopped, though it was healthy, and alone in its slot`);
    else if (other.hungAtMs && !ground.away.has(other.host))
      world.report(`${runName(run)} is stopped in favour of ${runName(other)}, which hangs`);
    else if (runs[0] === run && !other.end)
      world.report(`${runName(run)} is stopped, though it was the healthy original`);
    else world.count("one of a pair stopped");
  }

  /** Whether the run's slot has traded hosts with another, and its service has another replica meanwhile. */
  #swapsBack({ task, host }: Run): boolean {
    const { ground } = this.#witness;
    const formerHosts = ground
      .runsOfSlot(task)
      .flatMap((one) => (one.host === host ? [] : one.host));
    const hasTraded = (earlier: Run) =>
      earlier.host === host &&
      earlier.end !== undefined &&
      slotName(earlier.task) !== slotName(task) &&
      ground.runsOfSlot(earlier.task).some((one) => formerHosts.includes(one.host));
    const hasSibling = ground.running(task.serviceId).length > 0;
    const hasBooted = this.#witness.hosts.some(({ name, boots }) => name === host && boots > 0);
    return reservedBytesOf(task.spec) > 0 && hasBooted && hasSibling && ground.runs.some(hasTraded);
  }

  /** Whether the run has taken the memory of a slot that was on its host before, and runs nowhere now. */
  #makesRoom({ task, host, startMs }: Run): boolean {
    const { ground } = this.#witness;
    const isLockedOut = (earlier: Run) =>
      earlier.host === host &&
      earlier.startMs < startMs &&
      slotName(earlier.task) !== slotName(task) &&
      ground.runsOfSlot(earlier.task).every(({ end }) => end);
    return reservedBytesOf(task.spec) > 0 && ground.runs.some(isLockedOut);
  }
}
