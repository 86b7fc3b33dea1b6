import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

let collect: ((options?: { type: "minor" }) => void) | undefined;

/** Has V8 collect the young generation, or the whole heap, at once. This thread is blocked meanwhile. */
export function collectGarbage(part: "young" | "all"): void {
  collect ??= exposeCollector();
  if (part === "young") collect({ type: "minor" });
  else collect();
}

function exposeCollector(): NonNullable<typeof collect> {
  setFlagsFromString("--expose-gc");
  try {
    return runInNewContext("gc");
  } finally {
    setFlagsFromString("--no-expose-gc");
  }
}
