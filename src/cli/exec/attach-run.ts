import { interruptedExitCode, NotStarted } from "../exit-code.ts";
import { withClientValue } from "../input/items.ts";
import { formatUserError, type Session } from "../session.ts";
import { consoleSizeOf, copyStreams, type ExecOptions } from "./exec.ts";

const connectionLostExitCode = 255;

/** The request fields for a remote process. By default it gets stdin, and a TTY if this process has one. */
export function processRequestFields(command: readonly string[], options: ExecOptions) {
  const interactive = options.interactive ?? true;
  const tty = options.tty ?? (interactive && Boolean(process.stdin.isTTY && process.stdout.isTTY));
  return {
    Cmd: command,
    Env: (options.env ?? []).map((text) => withClientValue(text, process.env)),
    User: options.user ?? "",
    WorkingDir: options.workdir ?? "",
    AttachStdin: interactive,
    Tty: tty,
    ...consoleSizeOf(tty),
  };
}

/**
 * Starts a prepared run (a one-off process on some node), attaches the standard streams, and resolves with its exit
 * code.
 */
export async function attachToRun(
  { client, interrupted }: Session,
  Id: string,
  { AttachStdin: interactive, Tty: tty }: Readonly<Record<"AttachStdin" | "Tty", boolean>>,
  lostAdvice = "",
): Promise<number> {
  if (interrupted.aborted) return interruptedExitCode;
  const streams = await client.attach({ kind: "runs", id: Id });
  let hasDisconnected = false;
  // A command that has not started yet cannot be interrupted, but disconnecting cancels it.
  const disconnect = (): void => {
    hasDisconnected = true;
    streams.output.destroy();
  };
  const interrupt = (): void => void client.runs.interrupt(Id).catch(disconnect);
  interrupted.addEventListener("abort", interrupt, { once: true });
  const modes = { interactive, tty, isFramed: true };
  const isOutputComplete = await copyStreams(client, { kind: "runs", id: Id }, streams, modes).then(
    () => true,
    () => false,
  );
  if (hasDisconnected) return interruptedExitCode;
  const ended = await client.runs.inspect(Id).catch(() => null);
  if (isOutputComplete && typeof ended?.ExitCode === "number") return ended.ExitCode;
  process.stderr.write(
    `\r\nThe outcome of the command is unknown: the connection to the daemon was lost${lostAdvice}\r\n`,
  );
  return connectionLostExitCode;
}

/** A `catch` handler that rethrows as NotStarted, for exit code 125. */
export function throwNotStarted(error: unknown): never {
  throw new NotStarted([error], formatUserError(error));
}
