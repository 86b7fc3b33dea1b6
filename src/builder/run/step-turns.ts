import { untilAborted } from "../../base/async/deadline.ts";

/** What a step is expected to take. Those that run may not have taken it yet, so it must be free for each of them too. */
const stepBytes = 512 * 2 ** 20;

/** The time in which the command of one step runs. */
export interface Turn {
  readonly isAlone: boolean;
  /** Whether another step has run during it. */
  hadCompany: boolean;
}

/** Pure: whether a step may begin beside those that run. One step always may. */
function mayBegin(
  step: Pick<Turn, "isAlone">,
  running: readonly Pick<Turn, "isAlone">[],
  freeBytes: number,
): boolean {
  const all = [step, ...running];
  return (
    running.length === 0 ||
    (!all.some(({ isAlone }) => isAlone) && freeBytes >= all.length * stepBytes)
  );
}

/** Lets the RUN steps of all builds on a node begin in the order of their arrival, one by one while memory is short. */
export class StepTurns {
  readonly #freeBytes: () => Promise<number>;
  readonly #running = new Set<Turn>();
  /** Each with what makes it look again. */
  readonly #waiting = new Map<Turn, () => void>();

  constructor(freeBytes: () => Promise<number>) {
    this.#freeBytes = freeBytes;
  }

  /** `onWait` is called once if memory holds the step back, and `signal` only ends a wait. */
  async with<T>(
    {
      isAlone,
      signal,
      onWait,
    }: { isAlone: boolean; signal: AbortSignal; onWait: () => Promise<void> },
    work: (turn: Readonly<Turn>) => Promise<T>,
  ): Promise<T> {
    const turn = { isAlone, hadCompany: false };
    let hasTold = false;
    try {
      for (;;) {
        const changed = new Promise<void>((wake) => this.#waiting.set(turn, wake));
        const freeBytes = await this.#freeBytes();
        const [next] = this.#waiting.keys();
        const fits = mayBegin(turn, [...this.#running], freeBytes);
        if (fits && next === turn) break;
        // A client that is slow to read must not hold up those behind it.
        if (!fits && !hasTold) onWait().catch(() => {});
        hasTold ||= !fits;
        await untilAborted(changed, signal);
      }
      this.#running.add(turn);
      for (const one of this.#running) one.hadCompany ||= this.#running.size > 1;
      this.#moveUp(turn);
      return await work(turn);
    } finally {
      this.#running.delete(turn);
      this.#moveUp(turn);
    }
  }

  #moveUp(gone: Turn): void {
    this.#waiting.delete(gone);
    for (const wake of this.#waiting.values()) wake();
  }
}
