import { unreachable } from "../../base/assert.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { RaftMember } from "../../gen/skep/RaftMember.ts";
import { isManager } from "../../model/node-role.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { Store } from "../../store/store.ts";
import { changeNode } from "../common/change-node.ts";
import { planRoles, type RoleAction, withManagerStatus } from "./plan-roles.ts";
import type { RaftControl } from "./raft-control.ts";
import { recordRemoved, removedRaftIds } from "./removed-members.ts";

/** How often to check the reachability of members and to retry failed actions. */
const intervalMs = 1_000;

export interface RoleManagerDeps {
  readonly store: Store;
  readonly raft: RaftControl;
  /** Copies the history that the manager at this address stores locally, outside Raft. Never rejects. */
  readonly inheritHistory?: (address: string) => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Changes the roles of nodes as their specs request, and updates the status of managers. Runs on the leader only. */
export class RoleManager {
  readonly #deps: RoleManagerDeps;
  readonly #log: Logger;
  #unsubscribe: (() => void)[] = [];
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #members: readonly RaftMember[] = [];
  /** Progress of history copies, keyed by the Raft id of the member that is about to be removed. */
  readonly #histories = new Map<number, { isCopied: boolean }>();
  #needsPass = false;
  #stopped = false;

  constructor(deps: RoleManagerDeps) {
    this.#deps = deps;
    this.#log = deps.log.child({ module: "role-manager" });
  }

  start(): void {
    const { store, raft } = this.#deps;
    this.#unsubscribe = [
      raft.onMembers(() => this.#scheduleRun()),
      store.subscribe((events) => {
        if (events.some(concernsManager)) this.#scheduleRun();
      }),
    ];
    this.#scheduleRun();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#timer?.cancel();
    await this.#running;
  }

  #scheduleRun(): void {
    if (this.#stopped) return;
    this.#needsPass = true;
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    this.#timer?.cancel();
    // This must not run within a store listener, because it writes to the store.
    await Promise.resolve();
    while (this.#needsPass && !this.#stopped) {
      this.#needsPass = false;
      await this.#pass();
    }
    this.#running = undefined;
    if (!this.#stopped) {
      this.#timer = this.#deps.clock.setTimer(intervalMs, () => this.#scheduleRun());
    }
  }

  async #pass(): Promise<void> {
    const { store, raft } = this.#deps;
    const { raftId, leaderId, members, learners } = raft.status();
    const view = store.view();
    const actions = planRoles({
      nodes: view.all("node"),
      members,
      membersBefore: this.#members,
      learners,
      removed: removedRaftIds(view.cluster()),
      ownRaftId: raftId,
      leaderId,
      reachable: (id) => raft.reachable(id),
    });
    // Forget the history copies of members that are no longer due for removal.
    for (const id of this.#histories.keys()) {
      if (!actions.some((action) => action.kind === "removeMember" && action.raftId === id))
        this.#histories.delete(id);
    }
    const before = this.#members;
    this.#members = members;
    for (const action of actions) {
      if (this.#stopped) return;
      try {
        await this.#apply(action);
      } catch (error) {
        this.#log.info({ err: error, action }, "role change failed, trying again later");
        if (action.kind !== "recordRemoved") continue;
        // Abort the pass: the remaining actions would erase the only record that this Raft id was a member.
        this.#members = before;
        return;
      }
    }
  }

  // Starts copying the member's history in the background, and returns true until that is done. A demoted manager
  // deletes its history, which may be the only copy.
  #awaitsHistory(raftId: number): boolean {
    const { raft, inheritHistory } = this.#deps;
    const member = this.#members.find((candidate) => candidate.raftId === raftId);
    if (!inheritHistory || !member || !raft.reachable(raftId)) return false;
    const known = this.#histories.get(raftId);
    if (known) return !known.isCopied;
    const history = { isCopied: false };
    this.#histories.set(raftId, history);
    void inheritHistory(member.address).then(() => {
      history.isCopied = true;
      this.#scheduleRun();
    });
    return true;
  }

  async #apply(action: RoleAction): Promise<void> {
    const { store, raft } = this.#deps;
    const setFields = (nodeId: string, fields: Partial<Node>) =>
      store.update((tx) => changeNode(tx, nodeId, (node) => ({ ...node, ...fields })));
    switch (action.kind) {
      case "promote":
        await setFields(action.nodeId, { role: "MANAGER" });
        break;
      case "demote":
        await setFields(action.nodeId, { role: "WORKER", managerStatus: null });
        break;
      case "setStatus":
        await store.update((tx) =>
          changeNode(tx, action.nodeId, (node) => withManagerStatus(node, action.status)),
        );
        break;
      case "recordRemoved":
        await store.update((tx) => {
          recordRemoved(tx, [{ raftId: action.raftId, nodeId: action.nodeId, dropped: false }]);
        });
        break;
      case "removeMember":
        if (!this.#awaitsHistory(action.raftId)) await raft.removeMember(action.raftId);
        break;
      case "transferLeadership":
        await raft.transferLeadership();
        break;
      default:
        unreachable(action);
    }
  }
}

// A pass reads all nodes, so frequent changes to workers must not trigger one.
function concernsManager(event: StoreEvent): boolean {
  return event.table === "node" && [event.object, event.previous ?? event.object].some(isManager);
}
