import type { Readable } from "node:stream";

/**
 * Parses newline-delimited JSON, and yields the values that have arrived together. Avoids `readline`, whose newer
 * versions also split at U+2028 inside strings.
 */
export async function* jsonLines<T>(body: Readable): AsyncGenerator<T[]> {
  let rest = "";
  for await (const chunk of body.setEncoding("utf8") as AsyncIterable<string>) {
    const end = chunk.lastIndexOf("\n");
    if (end >= 0) yield JSON.parse(`[${rest}${chunk.slice(0, end).replaceAll("\n", ",")}]`) as T[];
    rest = end < 0 ? rest + chunk : chunk.slice(end + 1);
  }
}
