import { splitPair } from "../../project/values/values.ts";

/** Names the task that wrote a line, given the line's attributes. */
export type MakeLabel = (details: ReadonlyMap<string, string>) => Promise<string>;

/** When more tasks have written, their labels are made again. */
const labelsMax = 10_000;

/**
 * Replaces the swarm's attributes in log lines ("[time] key=value,… text") by the label of their task. `details` keeps
 * the other attributes. Lines have one character for each byte.
 */
export class TaskLabels {
  readonly #layout: { readonly timestamps: boolean; readonly details: boolean };
  readonly #makeLabel: MakeLabel;
  readonly #labels = new Map<string, string>();
  #last: { readonly pairs: string; readonly label: string } | undefined;

  constructor(layout: { timestamps: boolean; details: boolean }, makeLabel: MakeLabel) {
    this.#layout = layout;
    this.#makeLabel = makeLabel;
  }

  /** Undefined if the label must be made first, by `add`. */
  addKnown(line: string): string | undefined {
    const { start, end, pairs } = this.#findPairs(line);
    if (pairs !== this.#last?.pairs) {
      if (!pairs.includes("com.docker.swarm.task.id=")) return line;
      const label = this.#labels.get(pairs);
      if (label === undefined) return undefined;
      this.#last = { pairs, label };
    }
    return line.slice(0, start) + this.#last.label + line.slice(end + 1);
  }

  async add(line: string): Promise<string> {
    const known = this.addKnown(line);
    if (known !== undefined) return known;
    const { pairs } = this.#findPairs(line);
    const all = pairs.split(",");
    const others = all.filter((pair) => !pair.startsWith("com.docker.swarm."));
    const extra = this.#layout.details && others.length > 0 ? `${others.join(",")} ` : "";
    const label = `${await this.#makeLabel(new Map(all.map(splitPair)))}    | ${extra}`;
    if (this.#labels.size >= labelsMax) this.#labels.clear();
    this.#labels.set(pairs, Buffer.from(label).toString("latin1"));
    return this.addKnown(line) ?? line;
  }

  #findPairs(line: string): { start: number; end: number; pairs: string } {
    const start = this.#layout.timestamps ? line.indexOf(" ") + 1 : 0;
    const end = Math.max(start, line.indexOf(" ", start));
    return { start, end, pairs: line.slice(start, end) };
  }
}
