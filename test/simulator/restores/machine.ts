import type { Clock } from "../../../src/base/clock.ts";
import { type Logger, silentLogger } from "../../../src/base/log.ts";
import type { AliveMark } from "../../../src/platform/backups/manager/auto-restore/downtime-recorder.ts";
import type { HeldLease } from "../../../src/platform/backups/worker/leases/lease-rules.ts";
import { HostClock } from "../world/sim-clock.ts";
import type { SimProcess } from "../world/sim-timeline.ts";
import type { Copy, LocalTask, Server } from "./copies.ts";
import type { World } from "./world.ts";

/**
 * A suspend stops the monotonic clock, and a frozen machine also the boot-time clock. A frozen daemon stops neither, nor
 * does a hypervisor that lets its guest's clocks catch up.
 */
export type Pause = "suspend" | "frozen machine" | "frozen guest" | "frozen daemon";

/** A machine, with everything that outlasts its daemon. */
export class Machine {
  readonly name: string;
  readonly ip: string;
  readonly log: Logger;
  readonly copies = new Set<Copy>();
  readonly removedCopyIds: string[] = [];
  readonly tasks = new Map<string, LocalTask>();
  readonly servers = new Set<Server>();
  leaseFile: { readonly boot: number; readonly leases: readonly HeldLease[] } | undefined;
  aliveMark: AliveMark | undefined;
  /** How many entries of the Raft log a manager finds on its disk. */
  appliedEntries = 0;
  isOn = false;
  boot = 0;
  pause: { readonly kind: Pause } | undefined;
  readonly #world: World;
  readonly #clock: HostClock;
  readonly #rate: number;
  readonly #monotonic: () => number;
  #bootMs = 0;
  #suspendedMs = 0;
  #wallOffsetMs = 0;

  constructor(number: number, world: World) {
    this.name = `h${number}`;
    this.ip = `192.0.2.${number}`;
    this.#world = world;
    this.#clock = new HostClock(world.timeline);
    this.#rate = 0.995 + world.random.float() / 100;
    this.#clock.setRate(this.#rate);
    this.#monotonic = this.#clock.of(this.newProcess()).monotonic;
    this.log = {
      ...silentLogger,
      error: (fields, message) =>
        world.report(`${this.name} logged "${message}": ${"err" in fields ? fields.err : ""}`),
      child: () => this.log,
    };
  }

  /** Whether its containers can run now. */
  get isRunning(): boolean {
    return this.isOn && (this.pause === undefined || this.pause.kind === "frozen daemon");
  }

  /** The containers that can write now. */
  get writers(): Server[] {
    return this.isRunning ? [...this.servers].filter(({ pausedBy }) => !pausedBy) : [];
  }

  uptimeMs(): number {
    const suspendedMs = this.#world.mistake === "suspend not counted" ? 0 : this.#suspendedMs;
    return this.#monotonic() - this.#bootMs + suspendedMs;
  }

  newProcess(): SimProcess {
    return { name: this.name, isAlive: true, pausedUntilMs: 0 };
  }

  /** A timer of this clock waits for the monotonic time that a suspend has left out. */
  clockOf(process: SimProcess): Clock {
    const clock = this.#clock.of(process);
    const setTimer: Clock["setTimer"] = (delayMs, fn) => {
      const dueMs = clock.monotonic() + delayMs;
      const fire = (): void => {
        const leftMs = dueMs - clock.monotonic();
        if (leftMs > 0.01) timer = clock.setTimer(leftMs, fire);
        else fn();
      };
      let timer = clock.setTimer(delayMs, fire);
      return { cancel: () => timer.cancel() };
    };
    return { now: () => Math.floor(clock.now()), monotonic: clock.monotonic, setTimer };
  }

  stepClock(ms: number): void {
    this.#wallOffsetMs += ms;
    this.#clock.setWallOffset(this.#wallOffsetMs);
  }

  protected powerOn(): void {
    this.isOn = true;
    this.boot += 1;
    [this.#bootMs, this.#suspendedMs] = [this.#monotonic() - 5_000, 0];
    this.#world.network.silent.delete(this.name);
  }

  protected powerOff(): void {
    this.#resume();
    this.isOn = false;
    this.#world.network.silent.add(this.name);
    this.servers.clear();
    if (this.#world.chance(0.5)) this.leaseFile = undefined; // It is written without fsync.
  }

  protected beginPause(kind: Pause, ms: number): void {
    const world = this.#world;
    const pause = { kind };
    this.pause = pause;
    // The clocks must run again before the daemon does.
    world.after(ms - 0.001, () => {
      if (this.pause !== pause) return;
      if (kind === "suspend") this.#suspendedMs += ms;
      this.#resume();
    });
    if (kind === "frozen daemon") return;
    if (kind !== "frozen guest") this.#clock.setRate(0);
    world.network.silent.add(this.name);
  }

  #resume(): void {
    this.pause = undefined;
    this.#clock.setRate(this.#rate);
    this.#world.network.silent.delete(this.name);
  }
}
