import { createContext, Script } from "node:vm";

// The time limit of a script also interrupts regular expressions in functions that it calls.
const call = new Script("work()");

/** Runs a function that matches a user's patterns, which may take exponential time. Returns undefined at the limit. */
export function withinTime<T extends object>(limitMs: number, work: () => T): T | undefined {
  try {
    return call.runInContext(createContext({ work }), { timeout: limitMs }) as T;
  } catch (error) {
    // The error may come from the script's context, where `instanceof Error` does not work.
    const { code } = error as { readonly code?: unknown };
    if (code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return undefined;
    throw error;
  }
}
