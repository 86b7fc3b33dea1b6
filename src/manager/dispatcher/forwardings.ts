import type { Clock, Timer } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { Store } from "../../store/store.ts";
import type { Acknowledgements, Awaited } from "./acknowledgements.ts";
import { displacedAmong } from "./older-versions/displaced-tasks.ts";
import { lacksAddress, withForwarding, withoutForwarding } from "./plan-forwarding.ts";

/** The last forwarded requests get this long to finish. It is also the time between two reviews. */
const graceMs = 10_000;

export interface ForwardingsDeps {
  readonly store: Store;
  readonly acks: Acknowledgements;
  /** Whether the rules on the node's host may still be in use. */
  readonly maySend: (nodeId: string) => boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Entry {
  readonly tasks: readonly Task[];
  readonly awaited: Awaited;
  /** The write that begins the forwarding. */
  readonly begun?: Promise<unknown>;
  timer?: Timer;
}

/** Lets the addresses of stopped tasks lead to their services, until all nodes have heard of the stop (decision 0193). */
export class Forwardings {
  readonly #deps: ForwardingsDeps;
  readonly #entries = new Set<Entry>();

  constructor(deps: ForwardingsDeps) {
    this.#deps = deps;
  }

  /** Takes over what former leaders have begun. */
  async start(): Promise<void> {
    const view = this.#deps.store.view();
    const all = [...view.all("task")];
    const tasks = all.filter(({ forwarding }) => forwarding);
    if (tasks.length === 0) return;
    const nodeIds = tasks.flatMap(({ forwarding }) => forwarding?.nodeIds ?? []);
    this.#add({ tasks, awaited: new Map(nodeIds.map((id) => [id, 1])) });
    await this.#change(
      all.some(lacksAddress) ? tasks : displacedAmong(view, tasks),
      withoutForwarding,
    );
  }

  stop(): void {
    for (const entry of this.#entries) this.#remove(entry);
  }

  /** Resolves when the store has the forwarding of those tasks that the awaited nodes use. It never rejects. */
  async begin(tasks: readonly Task[], awaited: Awaited): Promise<void> {
    const { store, log } = this.#deps;
    const nodeIds = [...awaited.keys()];
    log.info(
      { tasks: tasks.length, nodeIds },
      "stopping tasks that these nodes may still send requests to, because they have not confirmed their new rules",
    );
    const begun = this.#change(tasks, (task) => withForwarding(store.view(), task, nodeIds));
    this.#add({ tasks, awaited, begun });
    await begun;
  }

  /** Frees all addresses, because a task needs one. */
  giveWay(): void {
    for (const entry of this.#entries) void this.#end(entry);
  }

  #add(entry: Entry): void {
    this.#entries.add(entry);
    this.#deps.acks.watch(entry.awaited, () => this.#review(entry));
    this.#review(entry);
  }

  #review(entry: Entry): void {
    const { clock, maySend } = this.#deps;
    const { awaited } = entry;
    for (const nodeId of awaited.keys()) if (!maySend(nodeId)) awaited.delete(nodeId);
    const next = awaited.size === 0 ? () => void this.#end(entry) : () => this.#review(entry);
    entry.timer?.cancel();
    entry.timer = clock.setTimer(graceMs, next);
  }

  async #end(entry: Entry): Promise<void> {
    entry.awaited.clear();
    this.#review(entry); // tries again if the write fails
    await entry.begun;
    if (await this.#change(entry.tasks, withoutForwarding)) this.#remove(entry);
  }

  #remove(entry: Entry): void {
    entry.timer?.cancel();
    this.#entries.delete(entry);
    this.#deps.acks.forget(entry.awaited);
  }

  /** Resolves with whether the change was stored. */
  async #change(tasks: readonly Task[], change: (task: Task) => Task): Promise<boolean> {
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
