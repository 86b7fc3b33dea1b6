import type { Session } from "../../cli/session.ts";
import type { JsonCall } from "./route.ts";

/** Creates a Session so that console routes can reuse CLI code. A browser disconnect acts like Ctrl-C. */
export function sessionOf(
  { client, signal }: Pick<JsonCall, "client" | "signal">,
  print: (line: string) => void = () => {},
): Session {
  return {
    client,
    print,
    warn: print,
    emit: (event) => event.kind === "progress" || print(event.text),
    terminal: false,
    columns: 80,
    interrupted: signal,
    now: Date.now,
  };
}
