import type { Session } from "../session.ts";
import type { JsonCall } from "./route.ts";

/** A session for the code of the command line. A browser that leaves interrupts it like Ctrl-C. */
export function sessionOf(
  { client, signal }: Pick<JsonCall, "client" | "signal">,
  print: (line: string) => void = () => {},
): Session {
  return {
    client,
    print,
    warn: print,
    terminal: false,
    columns: 80,
    interrupted: signal,
    now: Date.now,
  };
}
