import assert from "node:assert/strict";
import { type CommandResult, tryCommand } from "../../../src/base/command.ts";

/** A command of the docker CLI and its expected result. `@name@` stands for a value that an earlier step saved. */
export interface Step {
  /** The arguments after "docker", separated by blanks. 'Single quotes' keep words together. */
  readonly run: string;
  readonly input?: string;
  /** Expected exit code; 0 by default. */
  readonly exit?: number;
  /** Expected standard output. */
  readonly out?: RegExp;
  /** Expected standard error. */
  readonly err?: RegExp;
  /** Saves the trimmed output under this name, or the first group of `pick` in it. */
  readonly save?: { readonly name: string; readonly pick?: RegExp };
  /** Repeats the command until it has the expected result, for at most this many milliseconds. */
  readonly withinMs?: number;
  /** The daemon to ask; by default the first manager. */
  readonly on?: "second";
}

/** Steps that depend on each other. */
export interface StepGroup {
  readonly title: string;
  readonly steps: readonly Step[];
}

/** Runs the docker CLI with a daemon. */
export type RunDocker = (args: readonly string[], input?: string) => Promise<CommandResult>;

/** Creates a runner for the docker CLI with its own configuration folder. */
export function dockerRunner(socket: string, configFolder: string, workFolder: string): RunDocker {
  return async (args, input) =>
    await tryCommand("docker", ["-H", `unix://${socket}`, ...args], {
      timeoutMs: 60_000,
      cwd: workFolder,
      env: {
        PATH: process.env["PATH"] ?? "",
        HOME: configFolder,
        SKEP_WRAP: "0",
        DOCKER_CONFIG: configFolder,
      },
      ...(input === undefined ? {} : { input }),
    });
}

/** Runs steps in order and keeps the values that they save. */
export class StepRunner {
  readonly #first: RunDocker;
  readonly #second: RunDocker;
  readonly #values = new Map<string, string>();

  constructor(first: RunDocker, second: RunDocker, values: Readonly<Record<string, string>>) {
    this.#first = first;
    this.#second = second;
    for (const [name, value] of Object.entries(values)) this.#values.set(name, value);
  }

  /** Runs a step. Fails with the command's whole output if the result is not as expected. */
  async check(step: Step): Promise<void> {
    const untilMs = Date.now() + (step.withinMs ?? 0);
    for (;;) {
      const result = await this.run(step);
      const problem = problemOf(step, result);
      if (problem === undefined) return;
      if (Date.now() >= untilMs) {
        const { exitCode, stdout, stderr } = result;
        assert.fail(
          `${problem}\nexit code ${exitCode}\n--- stdout\n${stdout}\n--- stderr\n${stderr}`,
        );
      }
      await new Promise((resolve) => setTimeout(resolve, 250));
    }
  }

  /** Runs the command and saves its value, without checking the result. */
  async run(step: Step): Promise<CommandResult> {
    const args = wordsOf(step.run).map((word) => this.#fill(word));
    const docker = step.on === "second" ? this.#second : this.#first;
    const result = await docker(
      args,
      step.input === undefined ? undefined : this.#fill(step.input),
    );
    if (step.save !== undefined) {
      const { name, pick } = step.save;
      const found = pick === undefined ? result.stdout.trim() : pick.exec(result.stdout)?.[1];
      if (found !== undefined) this.#values.set(name, found);
    }
    return result;
  }

  #fill(text: string): string {
    return text.replace(/@(\w+)@/g, (whole, name: string) => this.#values.get(name) ?? whole);
  }
}

/** The difference between a result and the expected one; undefined if there is none. */
export function problemOf(
  step: Step,
  { exitCode, stdout, stderr }: CommandResult,
): string | undefined {
  const want = step.exit ?? 0;
  if (exitCode !== want) return `docker ${step.run}: exit code ${exitCode}, not ${want}`;
  if (step.out !== undefined && !step.out.test(stdout)) {
    return `docker ${step.run}: the output does not match ${step.out}`;
  }
  if (step.err !== undefined && !step.err.test(stderr)) {
    return `docker ${step.run}: the errors do not match ${step.err}`;
  }
  return undefined;
}

/** Splits a command line at blanks outside single quotes. */
export function wordsOf(line: string): string[] {
  return [...line.matchAll(/(?:[^\s']+|'[^']*')+/g)].map(([word]) => word.replaceAll("'", ""));
}
