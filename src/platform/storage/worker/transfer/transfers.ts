import { sleep } from "../../../../base/clock.ts";
import { tryCommand } from "../../../../base/command.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { PartReport, VolumePart } from "../commands/volume-part.ts";
import { CopyReceiver, type CopyReceiverDeps } from "./copy-receiver.ts";
import type { VolumeSource } from "./volume-source.ts";

/** How soon a node notices that rsync was installed or removed. */
const probeIntervalMs = { missing: 3_000, installed: 60_000 };

export interface TransfersDeps extends CopyReceiverDeps {
  readonly source: VolumeSource;
  /** Where other nodes reach `source`; "" when they cannot. */
  readonly address: () => string;
}

/** The node side of volume transfers: receives incoming copies, and sends local ones. */
export class Transfers implements VolumePart {
  readonly #deps: TransfersDeps;
  /** By the id of the copy. */
  readonly #receivers = new Map<string, CopyReceiver>();
  readonly #stopping = new Set<Promise<void>>();
  readonly #stop = new AbortController();
  #hasRsync = true;

  constructor(deps: TransfersDeps) {
    this.#deps = deps;
  }

  async start(): Promise<void> {
    await this.#probeRsync();
    this.#probePeriodically().catch(() => {}); // Rejects when stopped.
  }

  follow(commands: readonly VolumeOrder[]): void {
    this.#deps.source.follow(commands);
    const incomingIds = new Set(commands.map(({ receive }) => receive?.copyId));
    for (const [copyId, receiver] of this.#receivers) {
      if (incomingIds.has(copyId)) continue;
      this.#receivers.delete(copyId);
      const stopping = receiver.stop().finally(() => this.#stopping.delete(stopping));
      this.#stopping.add(stopping);
    }
    for (const command of commands) {
      const { receive } = command;
      if (receive === null) continue;
      const receiver = this.#receivers.get(receive.copyId) ?? new CopyReceiver(receive, this.#deps);
      this.#receivers.set(receive.copyId, receiver);
      receiver.follow(command, receive);
    }
  }

  report(): PartReport {
    return {
      address: this.#deps.address(),
      missingPrograms: this.#hasRsync ? [] : ["rsync"],
      transfers: [...this.#receivers.values()].map(({ report }) => report),
    };
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.follow([]);
    await Promise.all(this.#stopping);
  }

  async #probePeriodically(): Promise<never> {
    for (;;) {
      const delayMs = this.#hasRsync ? probeIntervalMs.installed : probeIntervalMs.missing;
      await sleep(this.#deps.clock, delayMs, this.#stop.signal);
      await this.#probeRsync();
    }
  }

  async #probeRsync(): Promise<void> {
    const result = await tryCommand("sh", ["-c", "command -v rsync"]).catch(() => undefined);
    if (result !== undefined) this.#hasRsync = result.exitCode === 0;
  }
}
