import { type ChildProcess, fork } from "node:child_process";
import { copy } from "./probed-copy.ts";
import { addSample, noUsage, sampleSession, verdictOf } from "./usage.ts";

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
  /** The title of the first failed test, or why the tests were ended. */
  readonly failure?: string | undefined;
  /** The tests were given up by the wall clock, which proves nothing. */
  readonly isLate?: boolean;
  /** The tests waited for a processor or a disk so long that one of their own deadlines may have passed. */
  readonly wasStarved?: boolean;
  readonly reaches: readonly Reach[];
}

const sampleMs = 200;
const starvedMinMs = 1_000;

/** The process that runs tests in the probed copy. It is started again when needed. */
export class Tester {
  #child: ChildProcess | undefined;

  /** Tests that work and sleep for more than `limitMs` in all have failed. */
  run(request: Request, limitMs: number): Promise<Result> {
    // Its own session and process group also contain the programs that the tests start.
    this.#child ??= fork(`${copy}/test/mutation/sampled/tester-main.js`, {
      stdio: "ignore",
      detached: true,
    });
    const child = this.#child;
    let [sample, usage] = [sampleSession(child.pid), noUsage];
    return new Promise((resolve) => {
      const end = (result: Result): void => {
        clearInterval(watch);
        child.removeAllListeners("message").removeAllListeners("exit");
        resolve({ ...result, wasStarved: usage.starvedMs >= starvedMinMs });
      };
      const giveUp = (why: Omit<Result, "reaches">): void => {
        this.stop();
        end({ ...why, reaches: [] });
      };
      const watch = setInterval(() => {
        const previous = sample;
        sample = sampleSession(child.pid);
        usage = addSample(usage, previous, sample, sampleMs);
        const verdict = verdictOf(usage, limitMs);
        if (verdict !== undefined) giveUp(verdict);
      }, sampleMs);
      const onExit = () => giveUp({ failure: "the tests never end, or end their process" });
      child.once("message", end).once("exit", onExit);
      child.send(request, (error) => error && onExit());
    });
  }

  stop(): void {
    const pid = this.#child?.pid;
    this.#child = undefined;
    try {
      if (pid !== undefined) process.kill(-pid, "SIGKILL");
    } catch {
      // The whole group has already ended.
    }
  }
}
