import { sleep } from "../../../../base/clock.ts";
import { tryCommand } from "../../../../base/command.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { PartReport, VolumePart } from "../orders/volume-part.ts";
import { Reception, type ReceptionDeps } from "./reception.ts";
import type { VolumeSource } from "./volume-source.ts";

/** How soon a node notices that rsync was installed or removed. */
const probeIntervalMs = { missing: 3_000, installed: 60_000 };

export interface TransfersDeps extends ReceptionDeps {
  readonly source: VolumeSource;
  /** Where other nodes reach `source`; "" when they cannot. */
  readonly address: () => string;
}

/** This node's part in transfers: it receives copies, and sends its own. */
export class Transfers implements VolumePart {
  readonly #deps: TransfersDeps;
  /** By the id of the copy. */
  readonly #receptions = new Map<string, Reception>();
  readonly #ending = new Set<Promise<void>>();
  readonly #stop = new AbortController();
  #hasRsync = true;

  constructor(deps: TransfersDeps) {
    this.#deps = deps;
  }

  async start(): Promise<void> {
    await this.#probeRsync();
    this.#probePeriodically().catch(() => {}); // it ends with the abort
  }

  follow(orders: readonly VolumeOrder[]): void {
    this.#deps.source.follow(orders);
    const wanted = new Set(orders.map(({ receive }) => receive?.copyId));
    for (const [copyId, reception] of this.#receptions) {
      if (wanted.has(copyId)) continue;
      this.#receptions.delete(copyId);
      const ending = reception.stop().finally(() => this.#ending.delete(ending));
      this.#ending.add(ending);
    }
    for (const order of orders) {
      const { receive } = order;
      if (receive === null) continue;
      const reception = this.#receptions.get(receive.copyId) ?? new Reception(receive, this.#deps);
      this.#receptions.set(receive.copyId, reception);
      reception.follow(order, receive);
    }
  }

  report(): PartReport {
    return {
      address: this.#deps.address(),
      missingPrograms: this.#hasRsync ? [] : ["rsync"],
      transfers: [...this.#receptions.values()].map(({ report }) => report),
    };
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.follow([]);
    await Promise.all(this.#ending);
  }

  async #probePeriodically(): Promise<never> {
    for (;;) {
      const pauseMs = this.#hasRsync ? probeIntervalMs.installed : probeIntervalMs.missing;
      await sleep(this.#deps.clock, pauseMs, this.#stop.signal);
      await this.#probeRsync();
    }
  }

  async #probeRsync(): Promise<void> {
    const result = await tryCommand("sh", ["-c", "command -v rsync"]).catch(() => undefined);
    if (result !== undefined) this.#hasRsync = result.exitCode === 0;
  }
}
