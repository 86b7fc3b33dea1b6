import { type ChildProcess, fork } from "node:child_process";
import { readFileSync } from "node:fs";
import { copy } from "./probed-copy.ts";

export interface Request {
  readonly file: string;
  readonly mutant: number;
  /** The positions of the tests to run; all by default. */
  readonly tests?: readonly number[] | undefined;
}

/** The mutants that would matter to a test. Its position is -1 for the code outside the file's tests. */
export interface Reach {
  readonly test: number;
  readonly ms: number;
  readonly mutants: readonly number[];
}

export interface Result {
  readonly failure?: string | undefined;
  /** The tests were given up by the wall clock, which proves nothing. */
  readonly isLate?: boolean;
  readonly reaches: readonly Reach[];
}

/** The process that runs tests in the probed copy. It is started again when needed. */
export class Tester {
  #child: ChildProcess | undefined;

  /** Tests that use more processor time than `limitMs` have failed. */
  run(request: Request, limitMs: number): Promise<Result> {
    this.#child ??= fork(`${copy}/test/mutation/sampled/tester-main.js`, { stdio: "ignore" });
    const child = this.#child;
    const [startMs, usedMs] = [Date.now(), processorMs(child)];
    return new Promise((resolve) => {
      const end = (result: Result): void => {
        clearInterval(watch);
        child.removeAllListeners("message").removeAllListeners("exit");
        resolve(result);
      };
      const giveUp = (why: Omit<Result, "reaches">): void => {
        this.stop();
        end({ ...why, reaches: [] });
      };
      const watch = setInterval(() => {
        if (processorMs(child) - usedMs > limitMs) giveUp({ failure: "an endless loop" });
        else if (Date.now() - startMs > 4 * limitMs) giveUp({ isLate: true });
      }, 500);
      const onExit = () => giveUp({ failure: "the tests never end, or end their process" });
      child.once("message", end).once("exit", onExit);
      child.send(request, (error) => error && onExit());
    });
  }

  stop(): void {
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
  }
}

function processorMs({ pid, exitCode, signalCode }: ChildProcess): number {
  if (exitCode !== null || signalCode !== null) return 0;
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13);
  return 10 * (Number(user) + Number(system));
}
