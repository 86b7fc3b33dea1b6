import type { Clock, Timer } from "../base/clock.ts";

const repairMs = 30_000;

/** Starts a repair 30 s after the last one has ended. `repair` must not reject. */
export class RepairTimer {
  readonly #clock: Clock;
  readonly #repair: () => Promise<void>;
  #timer: Timer | undefined;

  constructor(clock: Clock, repair: () => Promise<void>) {
    this.#clock = clock;
    this.#repair = repair;
  }

  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  start(): void {
    this.#timer = this.#clock.setTimer(repairMs, () => {
      void this.#repair().finally(() => {
        if (this.isRunning) this.start();
      });
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
