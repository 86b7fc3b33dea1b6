import type { BuildCaller } from "../../model/images/build-request.ts";

/** A step that has held back this much output takes over from the one that is shown. */
const heldLengthMax = 1024 * 1024;
/** A longer line is passed on in parts. */
const lineLengthMax = 256 * 1024;

/** The output of one step. */
export interface Section {
  /** Takes whole lines. */
  write(text: string): Promise<void>;
  end(): Promise<void>;
  /** Makes this step the last one that is shown, unless another has failed before. */
  fail(): Promise<void>;
}

interface Queued {
  readonly number: number;
  readonly title: string;
  held: string;
  hasEnded: boolean;
}

/** Shows steps that run side by side one after the other, since the classic output cannot say whose line it is. */
export class Transcript {
  readonly #caller: Pick<BuildCaller, "onOutput" | "sortsSteps">;
  /** The first one is being shown. */
  #queue: Queued[] = [];
  #sent: Promise<void> = Promise.resolve();
  #hasFailed = false;

  constructor(caller: Pick<BuildCaller, "onOutput" | "sortsSteps">) {
    this.#caller = caller;
  }

  async open(number: number, title: string): Promise<Section> {
    const step = { number, title: `${title}\n`, held: "", hasEnded: false };
    this.#queue.push(step);
    await this.#write(step, step.title);
    return {
      write: (text) => this.#write(step, text),
      end: async () => {
        step.hasEnded = true;
        while (this.#queue[0]?.hasEnded) {
          this.#queue.shift();
          this.#send(this.#queue[0]);
        }
        await this.#sent;
      },
      fail: async () => {
        if (this.#queue[0] !== step) {
          for (const other of this.#queue) if (other !== step) this.#send(other);
          this.#send(step);
        }
        this.#hasFailed = true;
        await this.#sent;
      },
    };
  }

  async #write(step: Queued, text: string): Promise<void> {
    step.held += text;
    const [shown] = this.#queue;
    if (shown !== step && this.#caller.sortsSteps !== true) {
      if (step.held.length < heldLengthMax) return;
      if (shown !== undefined) shown.held = shown.title;
      this.#queue = [step, ...this.#queue.filter((other) => other !== step)];
    }
    this.#send(step);
    await this.#sent;
  }

  #send(step: Queued | undefined): void {
    if (step === undefined || step.held === "") return;
    const { held, number } = step;
    step.held = "";
    if (!this.#hasFailed) this.#sent = this.#sent.then(() => this.#caller.onOutput(held, number));
  }
}

/** Passes on a program's output in whole lines, and ends its last line. */
export async function writeLines(
  output: AsyncIterable<string>,
  section: Pick<Section, "write">,
): Promise<void> {
  let partial = "";
  for await (const text of output) {
    const all = partial + text;
    const end = all.length > lineLengthMax ? all.length : all.lastIndexOf("\n") + 1;
    partial = all.slice(end);
    if (end > 0) await section.write(all.slice(0, end));
  }
  if (partial !== "") await section.write(`${partial}\n`);
}
