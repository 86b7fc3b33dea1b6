import type { Clock, Timer } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { Store } from "../../store/store.ts";
import type { Acknowledgements, PendingAcks } from "./acknowledgements.ts";
import { lacksAddress, withForwarding, withoutForwarding } from "./plan-forwarding.ts";

/** Grace period for the last forwarded requests to finish. Also the interval at which awaited nodes are rechecked. */
const graceMs = 10_000;

export interface ForwardingsDeps {
  readonly store: Store;
  readonly acks: Acknowledgements;
  /** Whether the node's host may still be sending traffic with its stale load balancer rules. */
  readonly maySend: (nodeId: string) => boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Entry {
  readonly tasks: readonly Task[];
  readonly awaited: PendingAcks;
  /** The write that begins the forwarding. */
  readonly initialWrite?: Promise<unknown>;
  timer?: Timer;
}

/**
 * Keeps the addresses of stopped tasks allocated and forwarding to their services, until every node has acknowledged
 * the stop and no longer sends traffic to them (decision 0193).
 */
export class Forwardings {
  readonly #deps: ForwardingsDeps;
  readonly #entries = new Set<Entry>();

  constructor(deps: ForwardingsDeps) {
    this.#deps = deps;
  }

  /** Resumes the forwardings that previous leaders started. */
  async start(): Promise<void> {
    const all = [...this.#deps.store.view().all("task")];
    const tasks = all.filter(({ forwarding }) => forwarding);
    if (tasks.length === 0) return;
    const nodeIds = tasks.flatMap(({ forwarding }) => forwarding?.nodeIds ?? []);
    // Each node must acknowledge this leader's first message, which has sequence number 1.
    this.#add({ tasks, awaited: new Map(nodeIds.map((id) => [id, 1])) });
    // If a new task is waiting for an address, release all addresses.
    if (all.some(lacksAddress)) await this.#updateTasks(tasks, withoutForwarding);
  }

  stop(): void {
    for (const entry of this.#entries) this.#remove(entry);
  }

  /** Starts forwarding for the tasks that the awaited nodes may still use. Resolves after the write; never rejects. */
  async begin(tasks: readonly Task[], awaited: PendingAcks): Promise<void> {
    const { store, log } = this.#deps;
    const nodeIds = [...awaited.keys()];
    log.info(
      { tasks: tasks.length, nodeIds },
      "stopping tasks that these nodes may still send requests to, because they have not confirmed their new rules",
    );
    const initialWrite = this.#updateTasks(tasks, (task) =>
      withForwarding(store.view(), task, nodeIds),
    );
    this.#add({ tasks, awaited, initialWrite });
    await initialWrite;
  }

  /** Ends all forwardings to free their addresses. Called when a new task cannot get an address. */
  releaseAll(): void {
    for (const entry of this.#entries) void this.#end(entry);
  }

  #add(entry: Entry): void {
    this.#entries.add(entry);
    this.#deps.acks.watch(entry.awaited, () => this.#recheck(entry));
    this.#recheck(entry);
  }

  #recheck(entry: Entry): void {
    const { clock, maySend } = this.#deps;
    const { awaited } = entry;
    for (const nodeId of awaited.keys()) if (!maySend(nodeId)) awaited.delete(nodeId);
    const next = awaited.size === 0 ? () => void this.#end(entry) : () => this.#recheck(entry);
    entry.timer?.cancel();
    entry.timer = clock.setTimer(graceMs, next);
  }

  async #end(entry: Entry): Promise<void> {
    entry.awaited.clear();
    this.#recheck(entry); // Arms a timer that retries if the write fails.
    await entry.initialWrite;
    if (await this.#updateTasks(entry.tasks, withoutForwarding)) this.#remove(entry);
  }

  #remove(entry: Entry): void {
    entry.timer?.cancel();
    this.#entries.delete(entry);
    this.#deps.acks.forget(entry.awaited);
  }

  /** Resolves with whether the change was stored. */
  async #updateTasks(tasks: readonly Task[], change: (task: Task) => Task): Promise<boolean> {
    try {
      await this.#deps.store.batch(
        tasks.map(({ id }) => (tx) => {
          const before = tx.get("task", id);
          const after = before && change(before);
          if (after && after.forwarding !== before.forwarding) tx.update("task", after);
        }),
      );
      return true;
    } catch (err) {
      this.#deps.log.debug({ err }, "cannot store now where the addresses of stopped tasks lead");
      return false;
    }
  }
}
