import { type MessagePort, parentPort, Worker } from "node:worker_threads";
import { ClusterError, type ErrorCode, errnoCode, errorMessage } from "../errors.ts";

type Methods = Record<string, (argument: never) => unknown>;

interface Call {
  readonly id: number;
  readonly method: string;
  readonly argument: unknown;
}

/** An error in transit between threads. Structured cloning would lose its class and custom fields. */
interface SerializedError {
  readonly message: string;
  readonly code: string | undefined;
  readonly isClusterError: boolean;
  readonly syscall: string | undefined;
  readonly details: ClusterError["details"];
  readonly cause?: SerializedError | undefined;
}

interface CallResponse {
  readonly id: number;
  readonly result?: unknown;
  readonly failure?: SerializedError;
}

/**
 * Calls a module's functions in a worker thread, which starts on demand and exits after `idleMs` without work.
 *
 * Terminating a thread while it loads or runs native code aborts the whole process. The thread is therefore asked to
 * exit by itself, unless it has declared that it is interruptible.
 */
export class CallThread<M extends Methods> {
  readonly #module: URL;
  readonly #idleMs: number;
  readonly #heapMegabytes: number;
  readonly #pending = new Map<number, (response: CallResponse) => void>();
  #worker: Worker | undefined;
  /** Resolves once the thread may be terminated, which may be never. */
  #interruptible: Promise<void> | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #sequence = 0;

  /**
   * The module must call `serveCalls`. Exceeding the heap limit kills the thread and fails its calls, but not the
   * process.
   */
  constructor(module: URL, idleMs: number, heapMegabytes = 1024) {
    this.#module = module;
    this.#idleMs = idleMs;
    this.#heapMegabytes = heapMegabytes;
  }

  /**
   * Rethrows the method's error. `ports` lists the message ports in `argument`, which are transferred to the thread.
   */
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
    const { result, failure } = await new Promise<CallResponse>((resolve) => {
      this.#pending.set(id, resolve);
    });
    if (failure !== undefined) throw deserializeError(failure);
    return result as Awaited<ReturnType<M[Name]>>;
  }

  /** Starts the thread ahead of a call expected within `idleMs`, since startup takes about 100 ms. */
  prepare(): void {
    if (this.#pending.size > 0) return;
    this.#worker ??= this.#start();
    this.#scheduleIdleExit();
  }

  /** Stops the thread as soon as that is safe. Pending calls throw CANCELLED immediately. */
  cancel(): void {
    const worker = this.#worker;
    worker?.postMessage("end");
    void this.#interruptible?.then(() => worker?.terminate());
    this.#fail(new ClusterError("CANCELLED", "the thread was ended"));
  }

  #fail(error: ClusterError): void {
    this.#worker = undefined;
    for (const id of [...this.#pending.keys()])
      this.#settle({ id, failure: serializeError(error) });
  }

  #start(): Worker {
    const resourceLimits = {
      maxYoungGenerationSizeMb: 4,
      maxOldGenerationSizeMb: this.#heapMegabytes,
    };
    const worker = new Worker(this.#module, { resourceLimits });
    this.#interruptible = new Promise((resolve) => {
      worker.on("message", (message: CallResponse | "interruptible") => {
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

  #settle(response: CallResponse): void {
    const resolve = this.#pending.get(response.id);
    if (resolve === undefined) return;
    this.#pending.delete(response.id);
    resolve(response);
    if (this.#pending.size === 0) this.#scheduleIdleExit();
  }

  #scheduleIdleExit(): void {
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
  const handleCall = async ({ id, method, argument }: Call): Promise<CallResponse> => {
    try {
      return { id, result: await methods[method]?.(argument as never) };
    } catch (error) {
      return { id, failure: serializeError(error) };
    }
  };
  parentPort?.on("message", async (call: Call | "end") => {
    if (call === "end") process.exit(); // In a thread, this ends only the thread.
    parentPort?.postMessage(await handleCall(call));
  });
  if (isInterruptible) parentPort?.postMessage("interruptible");
}

function serializeError(error: unknown): SerializedError {
  return {
    message: errorMessage(error),
    code: errnoCode(error),
    isClusterError: error instanceof ClusterError,
    syscall: error instanceof Error && "syscall" in error ? String(error.syscall) : undefined,
    details: error instanceof ClusterError ? error.details : {},
    cause: error instanceof ClusterError && error.cause ? serializeError(error.cause) : undefined,
  };
}

function deserializeError({
  message,
  code,
  isClusterError,
  syscall,
  details,
  cause,
}: SerializedError): Error {
  if (isClusterError)
    return new ClusterError(code as ErrorCode, message, {
      details,
      cause: cause && deserializeError(cause),
    });
  return Object.assign(new Error(message), { code }, syscall === undefined ? {} : { syscall });
}
