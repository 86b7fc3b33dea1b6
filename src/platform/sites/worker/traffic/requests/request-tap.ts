import { connect, type Socket } from "node:net";
import type { Clock } from "../../../../../base/clock.ts";
import { LineSplitter } from "../../../../../runtime/logs/log-parser.ts";
import { requestLogCommand } from "../../proxy/plans/request-log.ts";
import { readEnded, type SampledRequest } from "./read-requests.ts";

/** How long to keep reading from the old worker after a reload. It cannot exit while the connection is open. */
const lingerMs = 5_000;
/** After a small read, pause to let lines accumulate. Waking up for each line would cost more than parsing it. */
const batching = { belowBytes: 8_192, ms: 100 };
/** A new connection replays the buffer within this time. Later lines are accepted regardless of their timestamp. */
const replayMs = 5_000;
/** Lines of unsampled requests, which are logged only for the access log, start with a dash. */
const dash = "-".charCodeAt(0);

/** Tails the ring buffer in which HAProxy logs sampled requests. */
export class RequestTap {
  readonly #clock: Clock;
  readonly #onRequest: (request: SampledRequest) => void;
  #open: { readonly path: string; readonly socket: Socket } | undefined;
  /** The connection to the old worker. Only one stays open, so that rapid reloads do not pile up old workers. */
  #previous: Socket | undefined;
  /** Requests before this time were already counted, possibly by the previous daemon run, or are too old. */
  #readUntilMs: number;

  constructor(clock: Clock, sinceMs: number, onRequest: (request: SampledRequest) => void) {
    this.#clock = clock;
    this.#readUntilMs = sinceMs;
    this.#onRequest = onRequest;
  }

  /** Switches to the worker with this command socket. Calling it again reconnects if needed. */
  listenTo(path: string): void {
    const before = this.#open;
    if (path === before?.path && !before.socket.destroyed) return;
    const isNewProcess = before !== undefined && before.path !== path;
    if (isNewProcess) {
      this.#previous?.destroy();
      this.#previous = before.socket;
      this.#clock.setTimer(lingerMs, () => before.socket.destroy());
    }
    this.#open = { path, socket: this.#connect(path, isNewProcess ? 0 : this.#readUntilMs) };
  }

  close(): void {
    this.#previous?.destroy();
    this.#open?.socket.destroy();
    this.#open = undefined;
  }

  #connect(path: string, afterMs: number): Socket {
    const clock = this.#clock;
    const replayEndMs = clock.monotonic() + replayMs;
    const splitter = new LineSplitter();
    const buffer = Buffer.allocUnsafe(32_768);
    const callback = (length: number): boolean => {
      const fromMs = clock.monotonic() < replayEndMs ? afterMs : 0;
      for (const line of splitter.push(buffer.subarray(0, length))) {
        const request = line[0] === dash ? undefined : readEnded(line.toString("latin1"));
        if (request !== undefined && request.atMs > fromMs) this.#onRequest(request);
      }
      this.#readUntilMs = clock.now();
      clock.setTimer(length < batching.belowBytes ? batching.ms : 0, () => socket.resume());
      return false; // Pauses the socket.
    };
    const socket = connect({ path, onread: { buffer, callback } }).on("error", () => {});
    socket.write(`${requestLogCommand}\n`);
    return socket;
  }
}
