import { once } from "node:events";
import { stat } from "node:fs/promises";
import { PassThrough, type Readable, type Writable } from "node:stream";
import { errorMessage, isClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";

export interface AttachRequest {
  /** The client's input; undefined when it sends none. */
  readonly stdin?: Readable | undefined;
  /** Whether to include earlier output. */
  readonly logs: boolean;
  /** Whether to include new output. */
  readonly follow: boolean;
  readonly signal: AbortSignal;
}

/** The output of a container for an attached client. With a terminal, `stdout` carries all output. */
export interface AttachOutput {
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** Resolves when all output has been read. Never rejects. */
  readonly done: Promise<void>;
}

/**
 * Starts to read a container's output from its log, which ends after `ended` has resolved. The container may not have
 * started yet, but must not start during this call, or its first output could be missed.
 */
export async function openAttachOutput(
  id: string,
  { logs, follow, signal }: Pick<AttachRequest, "logs" | "follow" | "signal">,
  ended: Promise<unknown>,
  deps: { readonly runtime: ContainerRuntime; readonly log: Logger },
): Promise<AttachOutput> {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const path = deps.runtime.reusable.logPath(id);
  const start = logs ? {} : { fromByte: await sizeOf(path) };
  const { tty } = deps.runtime.spec(id);
  const batches = deps.runtime.logs(id, { follow, ...start, signal }, ended);
  const pump = async (): Promise<void> => {
    try {
      for await (const entries of batches) {
        for (const { stream, data } of entries) {
          const target = stream === "stderr" && !tty ? stderr : stdout;
          if (target.destroyed || target.write(data)) continue;
          await Promise.race([once(target, "drain"), once(target, "close")]);
        }
      }
    } catch (error) {
      if (!signal.aborted) {
        deps.log.warn(
          { containerId: id, err: errorMessage(error) },
          "could not read the output for an attached client",
        );
      }
    } finally {
      stdout.end();
      stderr.end();
    }
  };
  return { stdout, stderr, done: pump() };
}

/**
 * Connects a client's input to the container's. When the client ends its input or disconnects, the container's input
 * ends, too, unless the container was created to keep it open. Input for a program that has exited is discarded.
 */
export function connectInput(stdin: Readable, open: () => Writable): void {
  let input: Writable;
  try {
    input = open();
  } catch (error) {
    if (!isClusterError(error, "FAILED_PRECONDITION")) throw error;
    stdin.resume();
    return;
  }
  // The program may close its input or exit at any time.
  input.on("error", () => stdin.resume());
  stdin.on("error", () => input.destroy());
  stdin.on("close", () => {
    if (!input.writableEnded) input.end();
  });
  stdin.pipe(input);
}

async function sizeOf(path: string): Promise<number> {
  return stat(path).then(
    ({ size }) => size,
    () => 0,
  );
}
