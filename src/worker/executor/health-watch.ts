import { untilAborted } from "../../base/async/deadline.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { type HealthCheck, type HealthStatus, monitorHealth } from "./health-check.ts";
import { probeExitCode } from "./probe-exit.ts";

/** How many results `docker inspect` shows, as in Docker. */
const resultsMax = 5;
/** Longer output of a check is cut off, as in Docker. */
const outputMax = 4096;

/** The result of one health check. */
export interface HealthProbe {
  readonly startMs: number;
  readonly endMs: number;
  readonly exitCode: number;
  readonly output: string;
}

/** The health of a container as `docker inspect` shows it. */
export interface HealthView {
  readonly status: HealthStatus;
  readonly failingStreak: number;
  readonly log: readonly HealthProbe[];
}

export interface HealthWatchDeps {
  readonly runtime: Pick<ContainerRuntime, "exec"> & {
    readonly freezer: Pick<ContainerRuntime["freezer"], "pausedMs">;
  };
  readonly clock: Clock;
  readonly onChange: (status: HealthStatus) => void;
  readonly isEager?: boolean;
}

/** Runs a container's health checks from its start until `stop`, and keeps the latest results. */
export class HealthWatch {
  readonly #stop = new AbortController();
  readonly #deps: HealthWatchDeps;
  readonly #log: HealthProbe[] = [];
  #status: HealthStatus = "starting";
  #streak = 0;
  /** Resolves when the container is first healthy or unhealthy. */
  readonly settled: Promise<HealthStatus>;
  /** Resolves when the container is unhealthy. */
  readonly unhealthy: Promise<void>;
  /** Runs the check immediately, and resolves to whether it passed. Does not affect the status. */
  readonly probeNow: () => Promise<boolean>;

  /** `firstProbeMs` is the delay before the first early probe, which runs ahead of the regular schedule. */
  constructor(id: string, check: HealthCheck, firstProbeMs: number, deps: HealthWatchDeps) {
    this.#deps = deps;
    this.probeNow = async () => (await this.#probe(id, check.args, check.timeoutMs)) === 0;
    let settle: (status: HealthStatus) => void = () => {};
    let reportUnhealthy: () => void = () => {};
    this.settled = new Promise((resolve) => {
      settle = resolve;
    });
    this.unhealthy = new Promise((resolve) => {
      reportUnhealthy = resolve;
    });
    void monitorHealth({
      check,
      firstProbeMs,
      isEager: deps.isEager,
      clock: deps.clock,
      signal: this.#stop.signal,
      pausedMs: () => deps.runtime.freezer.pausedMs(id),
      probe: (args, timeoutMs) => this.#probe(id, args, timeoutMs),
      onChange: ({ status, failingStreak }) => {
        this.#streak = failingStreak;
        if (status === this.#status) return;
        this.#status = status;
        deps.onChange(status);
        settle(status);
        if (status === "unhealthy") reportUnhealthy();
      },
    });
  }

  get view(): HealthView {
    return { status: this.#status, failingStreak: this.#streak, log: [...this.#log] };
  }

  /** Also kills a check that is running. */
  stop(): void {
    this.#stop.abort();
  }

  async #probe(id: string, args: readonly string[], timeoutMs: number): Promise<number> {
    const startMs = this.#deps.clock.now();
    const { exitCode, output } = await this.#exec(id, args, timeoutMs);
    if (this.#stop.signal.aborted) return exitCode;
    this.#log.push({ startMs, endMs: this.#deps.clock.now(), exitCode, output });
    if (this.#log.length > resultsMax) this.#log.shift();
    return exitCode;
  }

  async #exec(
    id: string,
    args: readonly string[],
    timeoutMs: number,
  ): Promise<{ exitCode: number; output: string }> {
    const { runtime, clock } = this.#deps;
    try {
      const session = await runtime.exec(id, {
        args,
        env: [],
        cwd: "",
        user: "",
        tty: false,
        openStdin: false,
        isProbe: true,
      });
      let output = "";
      for (const stream of [session.stdout, session.stderr]) {
        stream.on("data", (chunk: Buffer) => {
          if (output.length < outputMax) output += chunk.toString();
        });
      }
      const exit = probeExitCode(session, timeoutMs, clock);
      exit.catch(() => {}); // Not awaited if the watch has stopped.
      try {
        const exitCode = await untilAborted(exit, this.#stop.signal);
        return { exitCode, output: output.slice(0, outputMax) };
      } catch {
        await session.abort();
        return {
          exitCode: -1,
          output: `Health check exceeded timeout (${timeoutMs / 1000}s): ${output}`,
        };
      }
    } catch (error) {
      return { exitCode: -1, output: errorMessage(error) };
    }
  }
}
