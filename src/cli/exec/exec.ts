import { once } from "node:events";
import { addAbortSignal } from "node:stream";
import { type Command, Option } from "commander";
import type { ApiClient, CommandStreams } from "../../client/connection/client.ts";
import { frames } from "../../client/connection/frames.ts";
import type { Ref } from "../../client/routes/api.ts";
import { Interrupted } from "../../operations/session.ts";
import { invalid } from "../../project/values/values.ts";
import { hasUnreadInput } from "../input/unread-input.ts";
import type { ProjectFlags } from "../project/open-project.ts";
import { collect, type OpenSession, type Session } from "../session.ts";

const notFoundExitCode = 127;

/** The kind of object in which an `exec` command runs its process. */
export interface ExecTarget {
  readonly description: string;
  readonly argument: string;
  /** The object that the user has named. */
  find(session: Session, name: string, flags: ProjectFlags): Promise<Ref<"containers" | "tasks">>;
}

export interface ExecOptions {
  env?: string[];
  interactive?: boolean;
  tty?: boolean;
  user?: string;
  workdir?: string;
}

/** Adds an `exec` command to `parent`. */
export function addExec(parent: Command, open: OpenSession, target: ExecTarget): Command {
  return parent
    .command("exec")
    .description(target.description)
    .argument(target.argument)
    .argument("<command...>")
    .option("-e, --env <variable>", "set an environment variable, NAME=value", collect)
    .option("-i, --interactive", "connect standard input")
    .option("-t, --tty", "allocate a terminal")
    .addOption(
      new Option("-T, --pipe", "connect standard input without a terminal, as in Compose")
        .implies({ interactive: true })
        .conflicts("tty"),
    )
    .option("-u, --user <user>", "run as user[:group]")
    .option("-w, --workdir <path>", "working directory")
    .passThroughOptions()
    .action(async (name: string, command: string[], options: ExecOptions & ProjectFlags) => {
      checkExecOptions(options);
      const session = open();
      if (!options.interactive && hasUnreadInput())
        session.warn("standard input is not read; add -i to pass it to the command");
      const isBareShell = /^(\S*\/)?(ba|a|z)?sh$/.test(command.join(" "));
      if (!options.interactive && process.stdin.isTTY && isBareShell)
        session.warn("the shell gets no input; add -it before the name to type into it");
      const found = await target.find(session, name, options);
      const { ExitCode, Pid } = await exec(session, found, command, options);
      const isProgramMissing = ExitCode === notFoundExitCode && Pid === 0; // PID 0: it never started.
      if (found.kind === "tasks" && isProgramMissing)
        session.warn(
          `for a shell and tools that the image lacks, run \`skep service debug ${name}\``,
        );
      process.exitCode = ExitCode ?? 0;
    });
}

/** Throws INVALID_ARGUMENT for a wrong value of a flag. */
export function checkExecOptions(options: ExecOptions): void {
  for (const text of options.env ?? []) {
    if (!/^[^=]/.test(text)) throw invalid("--env", text, "NAME=value");
  }
  if (options.workdir?.startsWith("/") === false) {
    throw invalid("--workdir", options.workdir, "an absolute path");
  }
}

/** Runs a command in a container and resolves with its final state. */
async function exec(
  session: Session,
  { kind, id }: Ref<"containers" | "tasks">,
  command: readonly string[],
  options: ExecOptions,
) {
  const interactive = options.interactive ?? false;
  const tty = options.tty ?? false;
  const { Id } = await session.client[kind].exec(id, {
    AttachStdin: interactive,
    AttachStdout: true,
    AttachStderr: true,
    Tty: tty,
    ...consoleSizeOf(tty),
    Cmd: command,
    Env: options.env ?? [],
    User: options.user ?? "",
    WorkingDir: options.workdir ?? "",
  });
  const started = { kind: "execs", id: Id } as const;
  const streams = await session.client.attach(started, { Detach: false, Tty: tty });
  addAbortSignal(session.interrupted, streams.output);
  await copyStreams(session.client, started, streams, { interactive, tty, isFramed: !tty }).catch(
    (error: unknown) => {
      throw session.interrupted.aborted
        ? new Interrupted("interrupted: the command may still run")
        : error;
    },
  );
  return await session.client.execs.inspect(Id);
}

/** The `ConsoleSize` field for the local terminal, if the command has a TTY. */
export function consoleSizeOf(tty: boolean): { ConsoleSize?: [number, number] } {
  const { isTTY, rows, columns } = process.stdout;
  return tty && isTTY ? { ConsoleSize: [rows, columns] } : {};
}

/** Connects this program's standard streams with those of a command, until its output ends. */
export async function copyStreams(
  client: ApiClient,
  { kind, id }: Ref<"execs" | "runs">,
  { input, output }: CommandStreams,
  { interactive, tty, isFramed }: Readonly<Record<"interactive" | "tty" | "isFramed", boolean>>,
): Promise<void> {
  const { stdout } = process;
  const resize = (): void => {
    const query = { h: stdout.rows, w: stdout.columns };
    client[kind].resize(id, query).catch(() => {}); // The command may have ended.
  };
  if (tty && stdout.isTTY) stdout.on("resize", resize);
  // In raw mode, keys such as Ctrl-C reach the container instead of ending this program.
  const isRaw = tty && interactive && process.stdin.isTTY;
  if (isRaw) process.stdin.setRawMode(true);
  if (interactive) process.stdin.pipe(input);
  try {
    for await (const { stream, data } of frames(output, !isFramed)) {
      const target = stream === "stderr" ? process.stderr : stdout;
      if (data.length > 0 && !target.write(data)) await once(target, "drain");
    }
  } finally {
    stdout.off("resize", resize);
    if (isRaw) process.stdin.setRawMode(false);
    process.stdin.unpipe(input);
    process.stdin.pause();
    input.end();
  }
}
