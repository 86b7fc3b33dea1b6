import { type Duplex, PassThrough } from "node:stream";
import { untilAborted } from "../../../base/async/deadline.ts";
import type { Clock } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import { countGarbage } from "../../../base/young-garbage.ts";
import type { StdioSession } from "../../backend/containers.ts";
import { untilDetachKeys } from "../../http/detach-keys.ts";
import type { UpgradeReply } from "../../http/reply.ts";
import { writeChunk } from "../../http/write-reply.ts";
import { frame, frameOutputs } from "../../streams.ts";

/**
 * Interval of liveness probes. Without a write, a killed client is indistinguishable from one that closed its stdin.
 */
const probeMs = 1_000;

export interface StdioOptions {
  readonly contentType: string;
  readonly tty: boolean;
  /** The streams that the client attaches to. */
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  /** The key sequence that detaches the client and leaves the process running. Only for processes with a terminal. */
  readonly detachKeys?: Buffer | undefined;
  /** Called when the client has typed `detachKeys`. The session is then not closed, and its output is discarded. */
  readonly onDetach?: (session: StdioSession) => void;
  /**
   * If set, empty frames are sent periodically to detect a lost client while the process is silent. Framed output only.
   */
  readonly probeClock?: Clock | undefined;
  /** Starts or attaches to the process. Called after the response headers are sent. */
  readonly open: (
    stdin: PassThrough | undefined,
    signal: AbortSignal,
  ) => StdioSession | Promise<StdioSession>;
  /** Awaited before the connection is closed, unless the client has disconnected. */
  readonly ended?: () => Promise<void> | undefined;
}

/**
 * Connects a client with the standard streams of a process. If the client closes its sending side, only
 * the input ends. The output is framed, or raw with a terminal.
 */
export function serveStdio(options: StdioOptions): UpgradeReply {
  const reply: UpgradeReply = {
    kind: "upgrade",
    contentType: options.contentType,
    serve: async (pipe, signal) => {
      const stdin = options.stdin ? new PassThrough() : undefined;
      const detached = connectInput(pipe, stdin, options.detachKeys);
      // Unread input would hide that the client has closed the connection.
      stdin?.on("close", () => pipe.resume());
      const session = await openOrSendError(options, pipe, stdin, signal);
      if (session === undefined) return;
      const onGone = () => session.close();
      signal.addEventListener("abort", onGone, { once: true });
      try {
        const sent = sendOutput(options, session, pipe, { detached, gone: signal });
        await untilAborted(sent, detached).catch((error: unknown) => {
          if (!detached.aborted) throw error;
          sent.catch(() => {}); // The client has detached, so ignore later errors.
          options.onDetach?.(session);
        });
      } finally {
        signal.removeEventListener("abort", onGone);
        stdin?.destroy();
      }
    },
  };
  return options.probeClock && !options.tty ? withLivenessProbes(reply, options.probeClock) : reply;
}

function withLivenessProbes(reply: UpgradeReply, clock: Clock): UpgradeReply {
  const serve: UpgradeReply["serve"] = async (pipe, signal) => {
    const probe = (): void => {
      if (pipe.writableLength === 0) pipe.write(frame("stdout", Buffer.alloc(0)));
      timer = clock.setTimer(probeMs, probe);
    };
    let timer = clock.setTimer(probeMs, probe);
    try {
      await reply.serve(pipe, signal);
    } finally {
      timer.cancel();
    }
  };
  return { ...reply, serve };
}

// Returns a signal that is aborted when the client detaches.
function connectInput(
  pipe: Duplex,
  stdin: PassThrough | undefined,
  keys: Buffer | undefined,
): AbortSignal {
  const detach = new AbortController();
  if (stdin === undefined) pipe.resume();
  else if (keys === undefined) pipe.pipe(stdin);
  else {
    const filter = pipe.pipe(untilDetachKeys(keys, () => detach.abort()));
    filter.pipe(stdin, { end: false });
    // After detaching, the end of the input must not reach the process: a shell would exit.
    filter.on("end", () => {
      if (!detach.signal.aborted) stdin.end();
    });
  }
  pipe.on("data", (chunk: Buffer) => countGarbage(chunk.length));
  return detach.signal;
}

async function sendOutput(
  options: StdioOptions,
  session: StdioSession,
  pipe: Duplex,
  { detached, gone }: { readonly detached: AbortSignal; readonly gone: AbortSignal },
): Promise<void> {
  const outputs = frameOutputs(
    options.stdout ? session.stdout : drain(session.stdout),
    options.stderr && !options.tty ? session.stderr : drain(session.stderr),
    options.tty,
  );
  for await (const chunk of outputs) {
    // After a detach, keep reading and discard the output, so that the process does not block.
    if (detached.aborted) continue;
    const isOpen = await writeChunk(pipe, chunk);
    if (!isOpen && !detached.aborted) break;
  }
  if (!gone.aborted) await options.ended?.();
}

// The response headers are already sent, so the error is written to the output.
async function openOrSendError(
  options: StdioOptions,
  pipe: Duplex,
  stdin: PassThrough | undefined,
  signal: AbortSignal,
): Promise<StdioSession | undefined> {
  try {
    return await options.open(stdin, signal);
  } catch (error) {
    const text = Buffer.from(`${errorMessage(error)}\r\n`);
    await writeChunk(pipe, options.tty ? text : frame("stderr", text));
    stdin?.destroy();
    return undefined;
  }
}

// Output that the client does not want must still be read, or the process would block.
function drain(stream: StdioSession["stdout"]): undefined {
  stream.resume();
  return undefined;
}
