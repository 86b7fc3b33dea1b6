import { createHash } from "node:crypto";
import type { Clock } from "../base/clock.ts";
import type { ProgressInput } from "../gen/skep/buildkit/Progress.ts";
import { timeOf } from "./messages.ts";

interface Step {
  readonly digest: string;
  readonly name: string;
  readonly startedMs: number;
  cached: boolean;
}

/** Describes a build as BuildKit's clients show it: as steps with their output, of which one runs at a time. */
export class Progress {
  readonly #jobId: string;
  readonly #clock: Pick<Clock, "now">;
  #pending = nothing();
  #step: Step | undefined;
  #count = 0;

  constructor(jobId: string, clock: Pick<Clock, "now">) {
    this.#jobId = jobId;
    this.#clock = clock;
  }

  /** Ends the current step, and begins the next. */
  begin(name: string): void {
    this.end();
    this.#count += 1;
    // Compose shows several jobs together, so the digests must differ between them.
    const hash = createHash("sha256").update(`${this.#jobId} ${this.#count}`).digest("hex");
    const step = { digest: `sha256:${hash}`, name, startedMs: this.#clock.now(), cached: false };
    this.#step = step;
    this.#pending.steps.push({ digest: step.digest, name, started: timeOf(step.startedMs) });
  }

  /** Ends the current step, if there is one. */
  end(error = ""): void {
    if (this.#step === undefined) return;
    const { startedMs, ...step } = this.#step;
    const completed = timeOf(this.#clock.now());
    this.#pending.steps.push({ ...step, started: timeOf(startedMs), completed, error });
    this.#step = undefined;
  }

  /** Adds a finished part to the current step. */
  detail(text: string): void {
    const time = timeOf(this.#clock.now());
    const step = this.#step?.digest ?? "";
    this.#pending.details.push({ text, step, time, started: time, completed: time });
  }

  /** Clients show warnings at the end of a build. */
  warn(text: string): void {
    const step = this.#step?.digest ?? "";
    this.#pending.warnings.push({ step, level: 1, text: Buffer.from(text) });
  }

  /** Takes output of the builder, which has the form of Docker's classic builder. */
  read(output: string): void {
    for (const line of output.match(/[^\n]*\n|[^\n]+/g) ?? []) {
      const [, position, instruction] = /^Step (\d+\/\d+) : (.*)\n/s.exec(line) ?? [];
      const step = this.#step;
      if (position !== undefined) this.begin(`[${position}] ${instruction}`);
      else if (step === undefined || /^ ---> [0-9a-f]+\n/.test(line)) continue;
      else if (line === " ---> Using cache\n") step.cached = true;
      else {
        const time = timeOf(this.#clock.now());
        this.#pending.outputs.push({ step: step.digest, time, stream: 1, data: Buffer.from(line) });
      }
    }
  }

  /** What has happened since the last call. */
  take(): ProgressInput {
    const taken = this.#pending;
    this.#pending = nothing();
    return taken;
  }
}

function nothing(): Required<ProgressInput> {
  return { steps: [], details: [], outputs: [], warnings: [] };
}
