import { formatBytes } from "../../base/size.ts";
import { escapeControl } from "../../client/text/escape-control.ts";

/** What packing and unpacking report. */
export type Progress = Pick<CopyProgress, "add" | "warnSkipped">;

/** Shows the progress of a copy on stderr, because stdout may carry an archive. */
export class CopyProgress {
  /** 0 if it is not known. */
  totalBytes = 0;
  readonly #isQuiet: boolean;
  #bytes = 0;
  #shownAtMs = performance.now();

  constructor(isQuiet: boolean) {
    this.#isQuiet = isQuiet;
  }

  add(bytes: number): void {
    this.#bytes += bytes;
    if (this.#isQuiet) return;
    const { isTTY } = process.stderr;
    if (performance.now() - this.#shownAtMs < (isTTY ? 200 : 2_000)) return;
    this.#shownAtMs = performance.now();
    const total = this.totalBytes > 0 ? ` of ${formatBytes(this.totalBytes)}` : "";
    show(`Copying: ${formatBytes(this.#bytes)}${total}`, isTTY ? "\r" : "\n");
  }

  async *countBytes(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      yield chunk;
      this.add(chunk.length);
    }
  }

  warnSkipped(path: string): void {
    show(`WARNING: ${path} is left out, because it is a socket, pipe or device`, "\n");
  }

  end(target: string): void {
    const place = target === "-" ? "standard output" : target;
    if (!this.#isQuiet) show(`Copied ${formatBytes(this.#bytes)} to ${place}`, "\n");
  }
}

function show(text: string, end: string): void {
  const eraseLine = process.stderr.isTTY ? "\u001b[K" : "";
  process.stderr.write(`${eraseLine}${escapeControl(text)}${end}`);
}
