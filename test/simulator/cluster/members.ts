import type { Random } from "../../../src/base/random.ts";
import type { Timeline } from "../world/sim-timeline.ts";
import type { SimManager } from "./manager.ts";
import { managerNode } from "./manager.ts";

const membersMax = 7;
/** Longer than any step of a join waits for other hosts. */
const answerMs = 15_000;

export interface MembersDeps {
  readonly timeline: Timeline;
  readonly random: Random;
  readonly make: (raftId: number) => SimManager;
  /** Is called for a manager that never returns. */
  readonly onGone: (raftId: number) => void;
  readonly count: (event: string) => void;
}

/** Adds, removes and finds the simulated managers. */
export class SimMembers {
  readonly managers = new Map<number, SimManager>();
  readonly #deps: MembersDeps;
  #lastId = 0;

  constructor(deps: MembersDeps) {
    this.#deps = deps;
  }

  /** The first manager, which starts the cluster. */
  first(): SimManager {
    const manager = this.#make();
    manager.start();
    return manager;
  }

  /**
   * Returns the manager that considers itself the leader. If there are several, it returns the one with the highest
   * term.
   */
  leader(): SimManager | undefined {
    return [...this.managers.values()]
      .filter(({ raft }) => raft?.status().isLeader)
      .sort((a, b) => (b.raft?.status().term ?? 0) - (a.raft?.status().term ?? 0))[0];
  }

  /** Joins a manager: its node gets a certificate, the leader adds it to the group, and it starts. */
  async add(): Promise<void> {
    const leader = this.leader();
    const members = leader?.raft?.status().members.length ?? membersMax;
    if (leader === undefined || members >= membersMax) return;
    const manager = this.#make();
    manager.isRemoved = true; // until it is a member
    // A leader that crashed never responds.
    let isGivenUp = false;
    const cancel = this.#deps.timeline.plan(answerMs, undefined, "join not answered", () => {
      isGivenUp = true;
      this.#leave(manager);
    });
    try {
      await leader.store?.update((tx) => tx.create("node", managerNode(manager.name)));
      await leader.raft?.addMember(manager.member);
    } catch {
      // The outcome is unknown or an error. The manager does not start, and is removed in case it was added.
      cancel();
      if (!isGivenUp) this.#leave(manager);
      return;
    }
    if (isGivenUp) return;
    cancel();
    this.#deps.count("member joined");
    manager.isRemoved = false;
    manager.start(leader.raft?.status().members ?? []);
  }

  /** Demotes a random manager. */
  demote(): void {
    const members = this.leader()?.raft?.status().members ?? [];
    if (members.length <= 2) return;
    const victim = members[Math.floor(this.#deps.random.float() * members.length)];
    const manager = this.managers.get(victim?.raftId ?? 0);
    if (manager !== undefined) this.#leave(manager);
  }

  /** Describes the managers for a failure report. */
  describe(): string {
    const lines = [...this.managers.values()].map((manager) => {
      const status = manager.raft?.status();
      const state = manager.isRemoved ? "removed" : manager.process === undefined ? "down" : "up";
      if (status === undefined) return `${manager.name} ${state}`;
      const { members: _, progress, ...rest } = status;
      return `${manager.name} ${state} ${JSON.stringify(rest)} ${JSON.stringify([...progress])}`;
    });
    return `\n${lines.join("\n")}`;
  }

  #make(): SimManager {
    this.#lastId += 1;
    const manager = this.#deps.make(this.#lastId);
    this.managers.set(this.#lastId, manager);
    return manager;
  }

  /** Requests the removal until it succeeds, as an operator would, and then switches the host off. */
  #leave(manager: SimManager): void {
    this.#deps.timeline.plan(500, undefined, "leave", () => {
      if (this.managers.get(manager.raftId) !== manager) return;
      this.#askToGo(manager);
      void this.#forgetWhenOut(manager);
      this.#leave(manager);
    });
  }

  /**
   * A manager counts as removed only when a confirmed leader says so. No earlier request can add it again after that.
   */
  async #forgetWhenOut(manager: SimManager): Promise<void> {
    const { raftId, name } = manager;
    const leader = this.leader();
    try {
      await leader?.raft?.readIndex();
    } catch {
      return;
    }
    const isMember = leader?.raft?.status().members.some((member) => member.raftId === raftId);
    const node = leader?.store?.view().get("node", name);
    const isAsked = node === undefined || node.spec?.desiredRole === "WORKER";
    if (isMember !== false || !isAsked || this.managers.get(raftId) !== manager) return;
    if (!manager.isRemoved) this.#deps.count("member left");
    manager.isRemoved = true;
    manager.crash(false);
    this.managers.delete(raftId);
    this.#deps.onGone(raftId);
    this.#removeNode(name);
  }

  /** Repeats `node rm` until it succeeds, because nodes that remain cost each new leader some work. */
  #removeNode(name: string): void {
    const store = this.leader()?.store;
    if (store !== undefined && store.view().get("node", name) === undefined) return;
    store?.update((tx) => tx.remove("node", name)).catch(() => {});
    this.#deps.timeline.plan(500, undefined, "node rm", () => this.#removeNode(name));
  }

  #askToGo({ name }: SimManager): void {
    this.leader()
      ?.store?.update((tx) => {
        const node = tx.get("node", name);
        if (!node?.spec || node.spec.desiredRole === "WORKER") return;
        tx.update("node", { ...node, spec: { ...node.spec, desiredRole: "WORKER" } });
      })
      .catch(() => {});
  }
}
