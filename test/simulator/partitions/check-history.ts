import type { Task } from "../../../src/gen/skep/Task.ts";
import type { HostState } from "./daemon.ts";
import { nodeIdOf, slotName } from "./ground.ts";
import type { History, Moment } from "./history.ts";
import type { SimHost } from "./host.ts";
import type { Witness } from "./witness.ts";

/** Checks what nodes do when machines are cloned, or return to a snapshot. */
export class HistoryCheck {
  /** When the user has deployed each image. No image is deployed twice. */
  readonly deploys = new Map<string, Moment>();
  /** The machines that were refused as copies, and that the user has not claimed since. */
  readonly refused = new Set<HostState>();
  /** The clone and its original, while there are two. */
  twins: readonly SimHost[] = [];
  readonly #witness: Witness;
  /** The user has accepted the state of each of these moments. */
  readonly #acceptances: Moment[] = [];
  readonly #judged = new WeakSet<object>();

  constructor(witness: Witness) {
    this.#witness = witness;
  }

  onAccepted(history: History): void {
    this.#acceptances.push(history.now());
  }

  // A leader that lacks a deploy has none of its tasks, so its assignments make the node delete them.
  onAssignments(host: HostState, history: History): void {
    const { world } = this.#witness;
    for (const task of host.assignments.task.values()) {
      const deploy = this.#deployOf(task);
      if (deploy === undefined || history.contains(deploy)) continue;
      const what = `${host.name} deletes ${slotName(task)} (${task.spec?.container?.image})`;
      const isAccepted = this.#acceptances.some(
        (one) => one.atMs > deploy.atMs && history.contains(one),
      );
      if (!isAccepted) world.report(`${what} for an older history that nobody has accepted`);
      else if (host.keptData.has(task.id)) world.count("data kept for an accepted history");
      else world.report(`${what} for an accepted older history, and does not keep its data`);
    }
  }

  onRefusedAsCopy(host: HostState, reason: string): void {
    const { world, ground } = this.#witness;
    const twin = this.twins.find(
      (one) => one !== host && nodeIdOf(one.name) === nodeIdOf(host.name),
    );
    if (!this.refused.has(host)) {
      ground.tell(`  ${host.name} is refused as a copy`);
      world.count(`copy of a ${host.manager ? "manager" : "worker"} refused`);
      if (twin === undefined || this.refused.has(twin))
        world.report(`${host.name} is refused, though no other machine may run as its node`);
    }
    this.refused.add(host);
    const isNewest = [...this.deploys.values()].some(
      (deploy) => host.history.contains(deploy) && !twin?.history.contains(deploy),
    );
    if (isNewest && reason.includes("swarm leave"))
      world.report(`${host.name} has the newest state, and advises to erase it: ${reason}`);
  }

  check(machines: readonly SimHost[]): void {
    const { world, ground } = this.#witness;
    for (const host of machines) {
      const { name, daemon } = host;
      if (daemon === undefined || ground.away.has(name)) continue;
      if (this.refused.has(host) && daemon.member.refusal.text === "")
        world.report(`${name} was refused as a copy, and runs as its node again`);
      const conflict = daemon.historyConflict;
      // Each refusal is judged once, while the leader that has made it is still at its address.
      if (conflict === undefined || this.#judged.has(conflict)) continue;
      this.#judged.add(conflict);
      world.count("node holds back");
      const hasAll = (address: string) => {
        const server = daemon.channels.serverAt(address);
        return server?.process.isAlive && host.followed && server.history.contains(host.followed);
      };
      if (conflict.addresses.every(hasAll))
        world.report(`${name} holds back, though the leader has all that it has seen`);
    }
  }

  #deployOf({ spec }: Task): Moment | undefined {
    return this.deploys.get(spec?.container?.image ?? "");
  }
}
