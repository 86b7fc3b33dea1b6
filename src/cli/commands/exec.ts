import type { Command } from "commander";
import { invalid } from "../input/values.ts";
import { frames } from "../output/logs.ts";
import { collect, type OpenSession, type Session } from "../session.ts";

/** The kind of object in which an `exec` command runs its process. */
export interface ExecTarget {
  readonly description: string;
  readonly argument: string;
  /** The API's path of the object that the user has named. */
  pathOf(session: Session, name: string): Promise<string>;
}

interface ExecOptions {
  env?: string[];
  interactive?: boolean;
  tty?: boolean;
  user?: string;
  workdir?: string;
}

/** Adds an `exec` command to `parent`. */
export function addExec(parent: Command, open: OpenSession, target: ExecTarget): void {
  parent
    .command("exec")
    .description(target.description)
    .argument(target.argument)
    .argument("<command...>")
    .option("-e, --env <variable>", "set an environment variable, NAME=value", collect)
    .option("-i, --interactive", "connect standard input")
    .option("-t, --tty", "allocate a terminal")
    .option("-u, --user <user>", "run as user[:group]")
    .option("-w, --workdir <path>", "working directory")
    .passThroughOptions()
    .action(async (name: string, command: string[], options: ExecOptions) => {
      checkOptions(options);
      const session = open();
      process.exitCode = await exec(session, await target.pathOf(session, name), command, options);
    });
}

function checkOptions(options: ExecOptions): void {
  for (const text of options.env ?? []) {
    if (!/^[^=]/.test(text)) throw invalid("--env", text, "NAME=value");
  }
  if (options.workdir?.startsWith("/") === false) {
    throw invalid("--workdir", options.workdir, "an absolute path");
  }
}

/** Runs a command in a container and resolves with its exit code. */
async function exec(
  session: Session,
  path: string,
  command: readonly string[],
  options: ExecOptions,
): Promise<number> {
  const interactive = options.interactive ?? false;
  const tty = options.tty ?? false;
  const { stdout } = process;
  const hasSize = tty && stdout.isTTY;
  const { Id } = await session.client.post<{ Id: string }>(`${path}/exec`, {
    body: {
      AttachStdin: interactive,
      AttachStdout: true,
      AttachStderr: true,
      Tty: tty,
      ...(hasSize ? { ConsoleSize: [stdout.rows, stdout.columns] } : {}),
      Cmd: command,
      Env: options.env ?? [],
      User: options.user ?? "",
      WorkingDir: options.workdir ?? "",
    },
  });
  const { input, output } = await session.client.hijack(`/exec/${Id}/start`, {
    Detach: false,
    Tty: tty,
  });
  const resize = (): void => {
    const query = { h: stdout.rows, w: stdout.columns };
    session.client.post(`/exec/${Id}/resize`, { query }).catch(() => {}); // The command may have ended.
  };
  if (hasSize) stdout.on("resize", resize);
  // In raw mode, keys such as Ctrl-C reach the container instead of ending this program.
  const isRaw = tty && interactive && process.stdin.isTTY;
  if (isRaw) process.stdin.setRawMode(true);
  if (interactive) process.stdin.pipe(input);
  try {
    for await (const { stream, data } of frames(output, tty)) {
      (stream === "stderr" ? process.stderr : process.stdout).write(data);
    }
  } finally {
    stdout.off("resize", resize);
    if (isRaw) process.stdin.setRawMode(false);
    process.stdin.unpipe(input);
    process.stdin.pause();
    input.end();
  }
  const { ExitCode } = await session.client.get<{ ExitCode: number | null }>(`/exec/${Id}/json`);
  return ExitCode ?? 0;
}
