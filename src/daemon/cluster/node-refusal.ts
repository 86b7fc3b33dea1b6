import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Refusal } from "../../worker/agent/refusal.ts";
import type { MemberState } from "../state/member-file.ts";
import type { MemberRecord } from "./member-record.ts";

export interface NodeRefusalDeps {
  readonly record: Pick<MemberRecord, "state" | "change">;
  readonly suspendManager: () => Promise<void>;
  readonly stopServing: () => Promise<void>;
  readonly log: Logger;
}

/**
 * Tracks whether the cluster rejects this node, such as after its removal, and then stops its manager and tasks
 * (decision 0074).
 */
export class NodeRefusal {
  readonly #deps: NodeRefusalDeps;
  #reason = "";
  #stopping: Promise<void> | undefined;

  constructor(deps: NodeRefusalDeps) {
    this.#deps = deps;
  }

  /** Why the cluster no longer accepts this node; "" while it does. */
  get text(): string {
    const { isRemoved, nodeId } = this.#deps.record.state;
    if (!isRemoved) return this.#reason;
    return `node ${nodeId} was removed from the cluster, so it has stopped its tasks and routes, and keeps its volumes; run "skep swarm leave --force" on it, then it can join again`;
  }

  /** If the node was removed, finishes the shutdown that the previous daemon may not have completed. */
  resume(): void {
    if (this.#deps.record.state.isRemoved) this.onRefused({ reason: this.text, kind: "removed" });
  }

  onRefused({ reason, kind, original = "" }: Refusal): void {
    const { suspendManager, stopServing, log } = this.#deps;
    if (this.#reason === "") {
      this.#reason = reason;
      log.error({ reason }, "the cluster no longer accepts this node");
      // Staying in Raft is unsafe: removed managers could together commit entries that the cluster does not know, and a
      // manager that has lost acknowledged entries could still vote.
      void suspendManager();
    }
    // Only a removed or cloned node stops its tasks. After any other rejection they keep running.
    if (kind === "other" || this.#stopping !== undefined) return;
    log.error({ reason }, "stopping this node's tasks and routes; its volumes stay");
    const stored = this.#save(kind === "removed" ? { isRemoved: true } : { copyOf: original });
    this.#stopping = Promise.all([stopServing(), stored]).then(
      () => {},
      (error: unknown) => {
        this.#stopping = undefined; // The next refusal tries again.
        log.warn({ err: errorMessage(error) }, "could not take this node out of service");
      },
    );
  }

  /**
   * Clears the rejection, as a cluster restored from a backup may accept the node again. A manager stays suspended
   * until restart.
   */
  onAccepted(role: "worker" | "manager"): void {
    if (role === "worker") this.#reason = "";
    if (!this.#deps.record.state.isRemoved) return;
    this.#stopping = undefined;
    void this.#save({ isRemoved: undefined });
  }

  async idle(): Promise<void> {
    await this.#stopping;
  }

  async #save(change: Pick<MemberState, "isRemoved" | "copyOf">): Promise<void> {
    await this.#deps.record.change(change).catch((error: unknown) => {
      const err = errorMessage(error);
      this.#deps.log.warn({ err }, "could not store whether the cluster accepts this node");
    });
  }
}
