import { failedPrecondition } from "../../../../base/errors.ts";

/** Far more than the longest path with the most attributes that Linux can list. A longer line is refused. */
const lineLengthMax = 4 * 1024 * 1024;

/** Splits a Latin-1 stream into lines. */
export async function* linesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + chunk.toString("latin1")).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > lineLengthMax) throw failedPrecondition("the list of files is damaged");
    for (const line of lines) yield line;
  }
  if (rest !== "") throw failedPrecondition("the list of files is incomplete");
}
