import type { Clock } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";
import type { Volumes } from "../../../../worker/volumes/volumes.ts";
import { type CopyStep, nextCopyStep } from "./next-copy-step.ts";

const retryMs = 5_000;

export interface CopyReconcilerDeps {
  readonly copies: Copies;
  /** The commands for a volume name; undefined until the assignments are complete. */
  readonly commandsFor: (name: string) => readonly VolumeOrder[] | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Reconciles this node's volume copies with the leader's commands. Volumes are processed independently. */
export class CopyReconciler {
  readonly #deps: CopyReconcilerDeps;
  readonly #running = new Map<string, Promise<void>>();
  readonly #failedAtMs = new Map<string, number>();

  constructor(deps: CopyReconcilerDeps) {
    this.#deps = deps;
  }

  /** Begins the steps that are possible now. */
  check(): void {
    const { copies, clock } = this.#deps;
    for (const [name, atMs] of this.#failedAtMs) {
      if (clock.monotonic() - atMs >= retryMs) this.#failedAtMs.delete(name);
    }
    for (const { name } of copies.all()) {
      if (this.#running.has(name) || this.#failedAtMs.has(name)) continue;
      if (this.#nextStep(name) === undefined) continue;
      this.#running.set(
        name,
        this.#reconcile(name).finally(() => this.#running.delete(name)),
      );
    }
  }

  /** Resolves when the steps that have begun are over. */
  async idle(): Promise<void> {
    await Promise.all(this.#running.values());
  }

  async #reconcile(name: string): Promise<void> {
    const { copies, clock, log } = this.#deps;
    try {
      while (this.#nextStep(name) !== undefined) {
        // Recompute the step under the lock, because commands and containers may have changed while waiting for it.
        await copies.change(name, async () => {
          const step = this.#nextStep(name);
          if (step !== undefined) await this.#run(step);
        });
      }
    } catch (error) {
      this.#failedAtMs.set(name, clock.monotonic());
      const err = errorMessage(error);
      log.warn({ volume: name, err }, "could not carry out an order for a volume; will retry");
    }
  }

  #nextStep(name: string): CopyStep<Copy> | undefined {
    const { copies, commandsFor } = this.#deps;
    const commands = commandsFor(name);
    return commands && nextCopyStep(commands, copies.named(name), (copy) => copies.isBusy(copy));
  }

  async #run({ kind, copy }: CopyStep<Copy>): Promise<void> {
    const { copies, clock, log } = this.#deps;
    const { folders } = copies;
    copies.checkReadable(copy.name);
    if (kind !== "seal" && kind !== "unseal") copies.disk.throwIfUnhealthy();
    if (kind === "activate") await folders.activate(copy);
    else if (kind === "set aside") await folders.setAside(copy, clock.now());
    else if (kind === "discard") await folders.discard(copy);
    else await folders.setSealed(copy, kind === "seal");
    log.info({ volume: copy.name, copyId: copy.id, step: kind }, "changed a copy of a volume");
  }
}

/**
 * For a node outside any cluster: unseals all copies, deletes incomplete ones, and forgets which services need them.
 */
export async function clearVolumeCommands(
  { copies, homes }: Volumes,
  { clock, log }: Pick<CopyReconcilerDeps, "clock" | "log">,
): Promise<void> {
  const deps = { copies, clock, log: log.child({ module: "volumes" }) };
  const reconciler = new CopyReconciler({ ...deps, commandsFor: () => [] });
  reconciler.check();
  await reconciler.idle();
  await homes.update([]);
}
