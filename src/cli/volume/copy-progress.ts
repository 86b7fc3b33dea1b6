import { formatBytes } from "../../base/size.ts";
import { escapeControl } from "../../client/text/escape-control.ts";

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

  async *countBytes(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const { isTTY } = process.stderr;
    const intervalMs = isTTY ? 200 : 2_000;
    for await (const chunk of chunks) {
      yield chunk;
      this.#bytes += chunk.length;
      if (this.#isQuiet || performance.now() - this.#shownAtMs < intervalMs) continue;
      this.#shownAtMs = performance.now();
      const total = this.totalBytes > 0 ? ` of ${formatBytes(this.totalBytes)}` : "";
      show(`Copying: ${formatBytes(this.#bytes)}${total}`, isTTY ? "\r" : "\n");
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
