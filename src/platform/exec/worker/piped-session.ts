import { PassThrough, type Readable, type Writable } from "node:stream";
import { errorMessage } from "../../../base/errors.ts";
import type { ExecSession } from "../../../runtime/exec/exec.ts";

/** The stdin and stdout of an operation that runs inside the daemon. `signal` aborts when the caller disconnects. */
export interface Pipes {
  readonly input: Readable;
  /** `pipedSession` ends this stream, so the operation does not have to. */
  readonly output: Writable;
  readonly signal: AbortSignal;
}

/** Wraps an in-process operation as an exec session. On failure it writes the error to stderr and exits with 1. */
export function pipedSession(work: (pipes: Pipes) => Promise<void>): ExecSession {
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
  const killed = new AbortController();
  stdin.on("error", () => {}); // The work fails with the same error.
  const exited = work({ input: stdin, output: stdout, signal: killed.signal })
    .then(() => 0)
    .catch((error: unknown) => {
      stderr.write(errorMessage(error));
      return 1;
    })
    .finally(() => {
      stdin.destroy();
      stdout.end();
      stderr.end();
    });
  return {
    stdin,
    stdout,
    stderr,
    wait: () => exited,
    pid: async () => 0,
    resize() {},
    async kill() {
      killed.abort();
      stdin.destroy(new Error("the caller is gone"));
    },
  };
}
