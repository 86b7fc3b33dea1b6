import { createInterface } from "node:readline";
import type { Readable } from "node:stream";

/** The lines of a response that are not blank. Leaving the loop early closes the response. */
export async function* linesOf(body: Readable): AsyncGenerator<string> {
  // readline emits the errors of its input even after the loop has ended, and without a listener they end the process.
  const lines = createInterface({ input: body }).on("error", () => {});
  try {
    for await (const line of lines) if (line.trim() !== "") yield line;
  } finally {
    body.destroy();
  }
}
