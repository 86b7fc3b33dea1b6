import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { HealthcheckConfig } from "../../model/images/image-config.ts";
import {
  type HealthCheck,
  type HealthStatus,
  monitorHealth,
  planHealthCheck,
} from "../executor/health-check.ts";
import { probeExitCode } from "../executor/probe-exit.ts";
import type { StandaloneRuntime } from "./prepare-run.ts";

/** How many results `docker inspect` shows, as in Docker. */
const resultsMax = 5;
/** Longer output of a check is cut off, as in Docker. */
const outputMax = 4096;
/** A short command, as in `docker run --rm`, ends before this and is not slowed down by its image's health check. */
const firstProbeMs = 500;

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

export interface ContainerHealthDeps {
  readonly runtime: Pick<StandaloneRuntime, "exec" | "freezer">;
  readonly clock: Clock;
  readonly onChange: (status: HealthStatus) => void;
}

/** Runs a container's health checks from its start until `stop`, and keeps the latest results. */
export class ContainerHealth {
  readonly #stop = new AbortController();
  readonly #deps: ContainerHealthDeps;
  readonly #log: HealthProbe[] = [];
  #status: HealthStatus = "starting";
  #streak = 0;

  private constructor(deps: ContainerHealthDeps) {
    this.#deps = deps;
  }

  /** Undefined when the container has no health check. */
  static start(
    id: string,
    healthcheck: HealthcheckConfig | undefined,
    deps: ContainerHealthDeps,
  ): ContainerHealth | undefined {
    const check = planHealthCheck(null, healthcheck);
    if (check === undefined) return undefined;
    const health = new ContainerHealth(deps);
    health.#run(id, check);
    return health;
  }

  get view(): HealthView {
    return { status: this.#status, failingStreak: this.#streak, log: [...this.#log] };
  }

  stop(): void {
    this.#stop.abort();
  }

  #run(id: string, check: HealthCheck): void {
    void monitorHealth({
      check,
      firstProbeMs,
      clock: this.#deps.clock,
      signal: this.#stop.signal,
      pausedMs: () => this.#deps.runtime.freezer.pausedMs(id),
      probe: (args, timeoutMs) => this.#probe(id, args, timeoutMs),
      onChange: ({ status, failingStreak }) => {
        this.#streak = failingStreak;
        if (status === this.#status) return;
        this.#status = status;
        this.#deps.onChange(status);
      },
    });
  }

  async #probe(id: string, args: readonly string[], timeoutMs: number): Promise<number> {
    const startMs = this.#deps.clock.now();
    const { exitCode, output } = await this.#exec(id, args, timeoutMs);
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
      });
      let output = "";
      for (const stream of [session.stdout, session.stderr]) {
        stream.on("data", (chunk: Buffer) => {
          if (output.length < outputMax) output += chunk.toString();
        });
      }
      try {
        const exitCode = await probeExitCode(session, timeoutMs, clock);
        return { exitCode, output: output.slice(0, outputMax) };
      } catch {
        await session.kill("SIGKILL");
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
