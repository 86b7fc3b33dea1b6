import type { Readable } from "node:stream";

/** Parses one value from each line. Newer versions of `readline` would also end a line at a U+2028 inside a string. */
export async function* jsonLines<T>(body: Readable): AsyncGenerator<T> {
  let rest = "";
  for await (const chunk of body.setEncoding("utf8")) {
    const lines = `${rest}${chunk}`.split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) yield JSON.parse(line) as T;
  }
}
