import { type MessagePort, parentPort, Worker } from "node:worker_threads";
import { ClusterError, type ErrorCode, errnoCode, errorMessage } from "../errors.ts";

type Methods = Record<string, (argument: never) => unknown>;

interface Call {
  readonly id: number;
  readonly method: string;
  readonly argument: unknown;
}

/** An error as it passes between threads, which would lose its class and its fields. */
interface Failure {
  readonly message: string;
  readonly code: string | undefined;
  readonly isClusterError: boolean;
  readonly syscall: string | undefined;
  readonly cause?: Failure | undefined;
}

interface Answer {
  readonly id: number;
  readonly result?: unknown;
  readonly failure?: Failure;
}

/**
 * Calls the functions of a module in a thread of its own, which exists only while it has work, and `idleMs` longer.
 *
 * Terminating a thread while it loads or calls native code aborts the whole process. So a thread is asked to end itself,
 * unless it has said that it may be interrupted.
 */
export class CallThread<M extends Methods> {
  readonly #module: URL;
  readonly #idleMs: number;
  readonly #heapMegabytes: number;
  readonly #pending = new Map<number, (answer: Answer) => void>();
  #worker: Worker | undefined;
  /** Resolves once the thread may be terminated, which may be never. */
  #interruptible: Promise<void> | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #sequence = 0;

  /** The module must call `serveCalls`. A thread that needs a larger heap ends, and its calls fail. The process goes on. */
  constructor(module: URL, idleMs: number, heapMegabytes = 1024) {
    this.#module = module;
    this.#idleMs = idleMs;
    this.#heapMegabytes = heapMegabytes;
  }

  /** Throws what the function throws. `ports` are those in the argument, which then belong to the thread. */
  async call<Name extends keyof M & string>(
    method: Name,
    argument: Parameters<M[Name]>[0],
    ports: MessagePort[] = [],
  ): Promise<Awaited<ReturnType<M[Name]>>> {
    clearTimeout(this.#idleTimer);
    this.#worker ??= this.#start();
    this.#worker.ref();
    this.#sequence += 1;
    const id = this.#sequence;
    this.#worker.postMessage({ id, method, argument } satisfies Call, ports);
    const { result, failure } = await new Promise<Answer>((resolve) => {
      this.#pending.set(id, resolve);
    });
    if (failure !== undefined) throw errorOf(failure);
    return result as Awaited<ReturnType<M[Name]>>;
  }

  /** Starts the thread for a call that is expected within `idleMs`. That takes a tenth of a second. */
  prepare(): void {
    if (this.#pending.size > 0) return;
    this.#worker ??= this.#start();
    this.#endLater();
  }

  /** Ends the thread as soon as that is safe. Its calls throw CANCELLED at once. */
  cancel(): void {
    const worker = this.#worker;
    worker?.postMessage("end");
    void this.#interruptible?.then(() => worker?.terminate());
    this.#fail(new ClusterError("CANCELLED", "the thread was ended"));
  }

  #fail(error: ClusterError): void {
    this.#worker = undefined;
    for (const id of [...this.#pending.keys()]) this.#settle({ id, failure: failureOf(error) });
  }

  #start(): Worker {
    const resourceLimits = {
      maxYoungGenerationSizeMb: 4,
      maxOldGenerationSizeMb: this.#heapMegabytes,
    };
    const worker = new Worker(this.#module, { resourceLimits });
    this.#interruptible = new Promise((resolve) => {
      worker.on("message", (message: Answer | "interruptible") => {
        if (message === "interruptible") resolve();
        else this.#settle(message);
      });
    });
    worker.on("error", (cause) => {
      if (this.#worker !== worker) return;
      this.#fail(new ClusterError("INTERNAL", `a thread has failed: ${errorMessage(cause)}`));
    });
    return worker;
  }

  #settle(answer: Answer): void {
    const resolve = this.#pending.get(answer.id);
    if (resolve === undefined) return;
    this.#pending.delete(answer.id);
    resolve(answer);
    if (this.#pending.size === 0) this.#endLater();
  }

  #endLater(): void {
    clearTimeout(this.#idleTimer);
    this.#worker?.unref();
    this.#idleTimer = setTimeout(() => {
      this.#worker?.postMessage("end");
      this.#worker = undefined;
    }, this.#idleMs).unref();
  }
}

/**
 * Answers the calls of the `CallThread` that has started this thread. Only methods that call no native addon may be
 * declared interruptible.
 */
export function serveCalls(methods: Methods, { isInterruptible = false } = {}): void {
  const answer = async ({ id, method, argument }: Call): Promise<Answer> => {
    try {
      return { id, result: await methods[method]?.(argument as never) };
    } catch (error) {
      return { id, failure: failureOf(error) };
    }
  };
  parentPort?.on("message", async (call: Call | "end") => {
    if (call === "end") process.exit(); // In a thread, this ends only the thread.
    parentPort?.postMessage(await answer(call));
  });
  if (isInterruptible) parentPort?.postMessage("interruptible");
}

function failureOf(error: unknown): Failure {
  return {
    message: errorMessage(error),
    code: errnoCode(error),
    isClusterError: error instanceof ClusterError,
    syscall: error instanceof Error && "syscall" in error ? String(error.syscall) : undefined,
    cause: error instanceof ClusterError && error.cause ? failureOf(error.cause) : undefined,
  };
}

function errorOf({ message, code, isClusterError, syscall, cause }: Failure): Error {
  if (isClusterError)
    return new ClusterError(code as ErrorCode, message, { cause: cause && errorOf(cause) });
  return Object.assign(new Error(message), { code }, syscall === undefined ? {} : { syscall });
}
