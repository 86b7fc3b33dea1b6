let collect: ((options?: { type: "minor" }) => void) | undefined;

/** Forces a synchronous garbage collection of the young generation or the whole heap. */
export function collectGarbage(part: "young" | "all"): void {
  collect ??= exposeCollector();
  if (part === "young") collect({ type: "minor" });
  else collect();
}

/** Obtains V8's `gc` function. The flag only adds it to contexts that are created while the flag is set. */
function exposeCollector(): NonNullable<typeof collect> {
  // Loaded late, because most commands of the CLI never get here.
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  const { runInNewContext } = process.getBuiltinModule("node:vm");
  setFlagsFromString("--expose-gc");
  try {
    return runInNewContext("gc");
  } finally {
    setFlagsFromString("--no-expose-gc");
  }
}
