import { untilAborted } from "../../../base/async/deadline.ts";
import { countGarbage, withPeriodicGc } from "../../../base/young-garbage.ts";
import type { ExecInput } from "../../../gen/skep/ExecInput.ts";
import type { ExecOutputInput } from "../../../gen/skep/ExecOutput.ts";
import type { ExecSession } from "../../../runtime/exec/exec.ts";
import type { Caller } from "../model/caller.ts";
import type { ReachedCaller } from "./reach-caller.ts";

/** Keeps each message below the size that managers accept from workers. */
const chunkBytesMax = 32 * 1024;

/** Sends a message through the leader. */
export type Send = (output: ExecOutputInput) => Promise<void>;

/** Applies the messages that the leader relays. */
export async function copyInput(
  inputs: AsyncIterable<ExecInput>,
  session: ExecSession,
  signal: AbortSignal,
): Promise<void> {
  for await (const { stdin, closeStdin, resize, interrupt } of inputs) {
    if (resize !== null) session.resize(resize.height, resize.width);
    if (interrupt) await session.kill("SIGINT");
    if (stdin.length > 0) await writeStdin(session, stdin, signal);
    countGarbage(stdin.length);
    if (closeStdin) session.stdin.end();
  }
}

/** Copies the input of a caller that bypasses the leader. */
export async function copyStdin(
  chunks: AsyncIterable<Buffer>,
  session: ExecSession,
  signal: AbortSignal,
): Promise<void> {
  for await (const chunk of chunks) await writeStdin(session, chunk, signal);
  session.stdin.end();
}

function writeStdin(session: ExecSession, chunk: Buffer, signal: AbortSignal): Promise<unknown> {
  return untilAborted(new Promise((written) => session.stdin.write(chunk, written)), signal);
}

/** Sends the pid, the output and the exit code. With `caller`, the output bypasses the leader. */
export async function copyOutput(
  session: ExecSession,
  send: Send,
  caller: ReachedCaller | undefined,
): Promise<void> {
  const relay: Caller["write"] = async (name, chunk) => {
    for (let at = 0; at < chunk.length; at += chunkBytesMax)
      await send({ [name]: chunk.subarray(at, at + chunkBytesMax) });
  };
  const write = caller?.write ?? relay;
  // Drain the output even if the caller is gone, because runc cannot exit until it is read.
  const ignore = (): void => {};
  const copy = async (name: "stdout" | "stderr"): Promise<void> => {
    const chunks = withPeriodicGc<Buffer>(session[name]);
    for await (const chunk of chunks) await write(name, chunk).catch(ignore);
  };
  await send({ pid: await session.pid(), isDirect: caller !== undefined }).catch(ignore);
  await Promise.all([copy("stdout"), copy("stderr")]);
  const exitCode = await session.wait();
  await caller?.finish();
  await send({ exitCode }).catch(ignore);
}
