import { once } from "node:events";
import { PassThrough, type Readable } from "node:stream";
import { detachAdvice } from "../../../api/syntax/detach-advice.ts";
import { errorMessage, failedPrecondition } from "../../../base/errors.ts";
import type { ExecCommandInput } from "../../../gen/skep/ExecCommand.ts";
import type { ExecInputInput } from "../../../gen/skep/ExecInput.ts";
import type { ExecOutput } from "../../../gen/skep/ExecOutput.ts";
import { notLeader } from "../../../manager/common/not-leader.ts";
import type { ChannelPool } from "../../../rpc/channel-pool.ts";
import type { Caller } from "../model/caller.ts";
import { lostConnection } from "../model/caller-channels.ts";
import { lostExitCode } from "../model/task-exec.ts";
import type { WaitingCallers } from "./waiting-callers.ts";

/** A command for a task. Without `stdin` it has no input. */
export type TaskCommand = Omit<ExecCommandInput, "openStdin" | "callerKey" | "callerAddress"> & {
  readonly stdin?: Readable | undefined;
  /** Kills the command, or cancels it if it has not started yet. */
  readonly signal?: AbortSignal;
};

/** A command that runs on some node. With a terminal, all output is on `stdout`. */
export interface RemoteProcess {
  readonly pid: number;
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** Resolves with the exit code. */
  wait(): Promise<number>;
  resize(height: number, width: number): Promise<void>;
  /** Sends the command SIGINT. */
  interrupt(): Promise<void>;
  /** Kills the command. */
  close(): void;
}

export interface ExecClientDeps {
  readonly channels: Pick<ChannelPool, "serverStream" | "upload">;
  readonly callers: Pick<WaitingCallers, "offer" | "take">;
  /** Where other nodes reach this manager. */
  readonly ownAddress: string | undefined;
}

/** Runs a command in a task through the leader, which may be this manager. Resolves when it has started. */
export async function execInTask(
  { stdin, signal: callerSignal, ...command }: TaskCommand,
  leader: string | undefined,
  { channels, callers, ownAddress = "" }: ExecClientDeps,
): Promise<RemoteProcess> {
  if (leader === undefined) throw notLeader(undefined);
  const closed = new AbortController();
  const { signal } = closed;
  callerSignal?.throwIfAborted();
  callerSignal?.addEventListener("abort", () => closed.abort(), { once: true, signal });
  const streams = { stdout: new PassThrough(), stderr: new PassThrough() };
  const write: Caller["write"] = async (name, chunk) => {
    signal.throwIfAborted();
    if (!streams[name].write(chunk)) await once(streams[name], "drain", { signal });
  };
  const callerKey = callers.offer({ stdin, write });
  const isSmall = command.tty || command.volumeFiles?.action === "stat";
  const callerAddress = isSmall ? "" : ownAddress;
  const request = { ...command, openStdin: stdin !== undefined, callerKey, callerAddress };
  const outputs = channels.serverStream(leader, "TaskExec", "Run", request, { signal });
  const first = await startOf(outputs)
    .catch((error: unknown) => {
      closed.abort(); // The node may have taken the streams, and be waiting to write.
      throw error;
    })
    .finally(() => callers.take(callerKey));
  const upload = channels.upload(leader, "TaskExec", "SendInput", {
    signal,
  });
  // Ignore write errors: they only occur once the command has ended, and the output stream reports the reason.
  const send = (input: ExecInputInput) =>
    upload.write({ ...input, execId: first.execId }).catch(() => {});
  if (stdin !== undefined && !first.isDirect) copyInput(stdin, send).catch(() => {});
  const exited = copyOutput(outputs, write)
    .catch((error: unknown) => {
      const advice = command.oneOff ? detachAdvice : "";
      const text = `\r\nThe outcome of the command is unknown: ${errorMessage(error)}${advice}\r\n`;
      if (!signal.aborted) streams[command.tty ? "stdout" : "stderr"].write(text);
      return lostExitCode;
    })
    .finally(() => {
      closed.abort();
      streams.stdout.end();
      streams.stderr.end();
    });
  return {
    ...streams,
    pid: first.pid,
    wait: () => exited,
    resize: (height, width) => send({ resize: { height, width } }),
    interrupt: () => send({ interrupt: true }),
    close: () => closed.abort(),
  };
}

async function startOf(outputs: AsyncIterator<ExecOutput, void>): Promise<ExecOutput> {
  const { value: first } = await outputs.next();
  if (!first) throw lostConnection();
  if (first.error === "") return first;
  await outputs.return?.();
  throw failedPrecondition(first.error);
}

async function copyInput(
  chunks: AsyncIterable<Buffer>,
  send: (input: ExecInputInput) => Promise<void>,
): Promise<void> {
  for await (const stdin of chunks) await send({ stdin });
  await send({ closeStdin: true });
}

/** Resolves with the exit code. */
async function copyOutput(
  outputs: AsyncIterable<ExecOutput>,
  write: Caller["write"],
): Promise<number> {
  for await (const output of outputs) {
    for (const name of ["stdout", "stderr"] as const) {
      if (output[name].length > 0) await write(name, output[name]);
    }
    if (typeof output.exitCode === "number") return output.exitCode;
  }
  throw lostConnection();
}
