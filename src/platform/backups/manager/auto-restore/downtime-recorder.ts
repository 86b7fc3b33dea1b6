import { type Clock, sleep } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Downtime } from "../../../../gen/skep/Downtime.ts";

const tickMs = 1_000;
const writeEveryMs = 10_000;

/** The last time, by the cluster clock, at which the manager was running. */
export interface AliveMark {
  readonly bootId: string;
  readonly atMs: number;
}

/** What a manager must know of its host to tell a power cut from a stopped daemon. */
export interface ManagerMachine {
  readonly bootId: string;
  readonly uptimeMs: () => number;
  readonly isShuttingDown: () => boolean;
  readMark(): Promise<AliveMark | undefined>;
  /** Durable once it resolves. Undefined removes the mark. */
  writeMark(mark: AliveMark | undefined): Promise<void>;
}

export interface DowntimeRecorderDeps {
  readonly machine: ManagerMachine;
  readonly hasLeases: () => boolean;
  readonly hasLeader: () => boolean;
  /** The cluster clock. */
  readonly clock: Clock;
  readonly log: Logger;
}

/** Records when this manager's host was off, so that a power cut does not count as time in which a database has served. */
export class DowntimeRecorder {
  readonly #deps: DowntimeRecorderDeps;
  readonly #stop = new AbortController();
  readonly #startMs: number;
  #offSinceMs: number | undefined;
  #firstLeaderMs: number | undefined;
  #hasMark = false;
  #done: Promise<void> = Promise.resolve();

  constructor(deps: DowntimeRecorderDeps) {
    this.#deps = deps;
    this.#startMs = deps.clock.monotonic();
  }

  start(): void {
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#done;
    // The closed port of a stopped daemon extends leases for an unknown time.
    if (!this.#deps.machine.isShuttingDown()) await this.#write(undefined);
  }

  downtime(): Downtime | undefined {
    const { clock, machine } = this.#deps;
    const fromMs = this.#offSinceMs;
    if (fromMs === undefined) return undefined;
    const [nowMs, monotonicMs] = [clock.now(), clock.monotonic()];
    // A host that is a system container restarts without its kernel.
    const bootMs = nowMs - machine.uptimeMs();
    const untilMs = bootMs > fromMs - writeEveryMs ? bootMs : nowMs - (monotonicMs - this.#startMs);
    return { fromMs, untilMs, ledForMs: monotonicMs - (this.#firstLeaderMs ?? monotonicMs) };
  }

  async #run(): Promise<void> {
    const { machine, hasLeader, hasLeases, clock } = this.#deps;
    const mark = await machine.readMark().catch(() => undefined);
    this.#hasMark = mark !== undefined;
    if (mark && mark.bootId !== machine.bootId) this.#offSinceMs = mark.atMs + writeEveryMs;
    let dueMs = 0;
    while (!this.#stop.signal.aborted) {
      if (hasLeader()) this.#firstLeaderMs ??= clock.monotonic();
      if (clock.monotonic() >= dueMs) {
        dueMs = clock.monotonic() + writeEveryMs - tickMs;
        await this.#write(hasLeases() ? { bootId: machine.bootId, atMs: clock.now() } : undefined);
      }
      await sleep(clock, tickMs, this.#stop.signal).catch(() => {});
    }
  }

  async #write(mark: AliveMark | undefined): Promise<void> {
    if (mark === undefined && !this.#hasMark) return;
    try {
      await this.#deps.machine.writeMark(mark);
      this.#hasMark = mark !== undefined;
    } catch (error) {
      this.#deps.log.debug({ err: errorMessage(error) }, "could not record that this manager runs");
      // An old mark would date the next power cut too early.
      if (mark !== undefined) await this.#write(undefined);
    }
  }
}
