import type { TaskJson } from "../../api/wire/task.ts";
import { frames } from "../../client/connection/frames.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";
import type { OperationSession } from "../session.ts";

const linesMax = 20;
const textLengthMax = 16 * 1024;
/** The task's node may not answer. */
const logsTimeoutMs = 10_000;

/** Builds an error from `message`. With `taskId`, appends that task's error and last log lines if they can be read. */
export async function buildTaskError(
  session: OperationSession,
  message: string,
  taskId = "",
  advice?: string,
): Promise<Error> {
  const tail = advice === undefined ? "" : `; ${advice}`;
  if (taskId === "") return new Error(message + tail);
  let [text, log] = [message, ""];
  try {
    const task = await session.client.tasks.inspect(taskId);
    const { Err = "" } = task.Status;
    if (!message.includes(Err)) text += `: ${Err}`;
    const lines = await lastLines(session, task);
    if (lines !== "") log = `\nits last log lines:\n${lines}`;
  } catch {
    // The details are best effort and must not mask the failure.
  }
  return new Error(escapeControlInLines(text + tail + log));
}

async function lastLines(session: OperationSession, { ID, Spec }: TaskJson): Promise<string> {
  const query = { stdout: 1, stderr: 1, tail: linesMax };
  const signal = AbortSignal.any([session.interrupted, AbortSignal.timeout(logsTimeoutMs)]);
  const body = await session.client.tasks.logs(ID, { ...query, signal });
  let text = "";
  for await (const { data } of frames(body, Spec.ContainerSpec?.TTY === true)) {
    text = (text + data.toString()).slice(-textLengthMax);
  }
  return text.replaceAll("\r\n", "\n").trimEnd();
}
