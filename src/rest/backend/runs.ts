import type { Readable } from "node:stream";
import type { Service } from "../../gen/skep/Service.ts";
import type { StdioSession } from "./containers.ts";

/** The options of `service run`. Empty values default to the service's settings. */
export interface RunRequest {
  readonly author: string;
  readonly slot: number;
  readonly entrypoint: string[];
  readonly args: string[];
  readonly env: string[];
  readonly workingDir: string;
  readonly user: string;
  readonly tty: boolean;
  readonly consoleSize: { readonly height: number; readonly width: number } | null;
}

export interface RunSession extends StdioSession {
  /** Sends the command SIGINT. */
  interrupt(): Promise<void>;
}

/** Creates the task, and resolves when its command has started. The task is removed when it ends, or by `signal`. */
export type StartRun = (stdin: Readable | undefined, signal: AbortSignal) => Promise<RunSession>;

/** The leader's request for a one-off command with the current spec of `service`. */
export function oneOffCommand(
  { id: serviceId, specVersion }: Service,
  { slot, entrypoint, author, ...command }: RunRequest,
) {
  const oneOff = { serviceId, specVersion: specVersion?.index ?? 0, slot, entrypoint, author };
  return { ...command, oneOff };
}
