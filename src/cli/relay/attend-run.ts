import { interruptedExitCode, NotStarted } from "../exit-code.ts";
import { withClientValue } from "../service/items.ts";
import { problemText, type Session } from "../session.ts";
import { consoleSizeOf, copyStreams, type ExecOptions } from "./exec.ts";

const lostExitCode = 255;

/** The fields of a request for a command that has this program's input, and its terminal if there is one. */
export function processOf(command: readonly string[], options: ExecOptions) {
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

/** Starts a prepared run on this program's standard streams, and resolves with its exit code. */
export async function attendRun(
  { client, interrupted }: Session,
  Id: string,
  { AttachStdin: interactive, Tty: tty }: Readonly<Record<"AttachStdin" | "Tty", boolean>>,
): Promise<number> {
  if (interrupted.aborted) return interruptedExitCode;
  const streams = await client.attach({ kind: "runs", id: Id });
  let hasLeft = false;
  // A command that has not started cannot be interrupted. Leaving ends it.
  const leave = (): void => {
    hasLeft = true;
    streams.output.destroy();
  };
  const interrupt = (): void => void client.runs.interrupt(Id).catch(leave);
  interrupted.addEventListener("abort", interrupt, { once: true });
  const modes = { interactive, tty, isFramed: true };
  const isWhole = await copyStreams(client, { kind: "runs", id: Id }, streams, modes).then(
    () => true,
    () => false,
  );
  if (hasLeft) return interruptedExitCode;
  const ended = await client.runs.inspect(Id).catch(() => null);
  if (isWhole && typeof ended?.ExitCode === "number") return ended.ExitCode;
  process.stderr.write("\r\nThe command was ended: the connection to the daemon was lost\r\n");
  return lostExitCode;
}

/** For `catch`: gives the error the exit code of a command that has not started. */
export function refused(error: unknown): never {
  throw new NotStarted([error], problemText(error));
}
