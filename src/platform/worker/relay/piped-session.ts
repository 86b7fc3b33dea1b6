import { PassThrough, type Readable, type Writable } from "node:stream";
import { errorMessage } from "../../../base/errors.ts";
import type { ExecSession } from "../../../runtime/exec/exec.ts";

/** The streams of work that the daemon does itself. `signal` is aborted when the caller is gone. */
export interface Pipes {
  readonly input: Readable;
  /** It is ended for the work. */
  readonly output: Writable;
  readonly signal: AbortSignal;
}

/** Makes work look like a command to the relay. If it fails, it exits with 1, and its standard error has the reason. */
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
