import { extname } from "node:path";
import { CallThread } from "../../base/async/call-thread.ts";
import { untilAborted } from "../../base/async/deadline.ts";
import type { FileThreadMethods as Methods } from "./file-thread-main.ts";

/** The size of the pool. Additional jobs wait for a free thread. */
const threadsMax = 4;
/** Uses this module's extension, because the bundled daemon has the thread's bundle next to it. */
const program = new URL(`file-thread-main${extname(import.meta.url)}`, import.meta.url);

/** Gives each job a thread of its own, so that a large copy does not hold up other stages and builds. */
export class FileThreads {
  /** A stack: the most recently used thread is taken first, because it is the most likely to be still running. */
  readonly #free: CallThread<Methods>[];
  readonly #waiting = new Set<() => void>();

  constructor(idleMs: number) {
    this.#free = Array.from({ length: threadsMax }, () => new CallThread<Methods>(program, idleMs));
  }

  /** Starts a thread in advance of a job. */
  prepare(): void {
    this.#free.at(-1)?.prepare();
  }

  /** Runs a job. Once the promise settles, even by cancellation, the job writes nothing more. */
  async run<Name extends keyof Methods>(
    method: Name,
    job: Omit<Parameters<Methods[Name]>[0], "stop">,
    signal: AbortSignal,
  ): Promise<Awaited<ReturnType<Methods[Name]>>> {
    const thread = await this.#take(signal);
    const stop = new Uint8Array(new SharedArrayBuffer(1));
    const onAbort = () => Atomics.store(stop, 0, 1);
    signal.addEventListener("abort", onAbort);
    try {
      signal.throwIfAborted();
      return await thread.call(method, { ...job, stop } as Parameters<Methods[Name]>[0]);
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    } finally {
      signal.removeEventListener("abort", onAbort);
      this.#free.push(thread);
      for (const wake of this.#waiting) wake();
    }
  }

  async #take(signal: AbortSignal): Promise<CallThread<Methods>> {
    for (;;) {
      const thread = this.#free.pop();
      if (thread !== undefined) return thread;
      const { promise: freed, resolve: wake } = Promise.withResolvers<void>();
      this.#waiting.add(wake);
      await untilAborted(freed, signal).finally(() => this.#waiting.delete(wake));
    }
  }
}
