import { connect, type Socket } from "node:net";
import type { Clock } from "../../../../base/clock.ts";
import { LineSplitter } from "../../../../runtime/logs/log-parser.ts";
import { requestLogCommand } from "../../proxy/plans/request-log.ts";
import { readEnded, type SeenRequest } from "./read-requests.ts";

/** After a reload, the former process is heard for this long. An open connection would keep it from ending. */
const lingerMs = 5_000;
/** After a read of fewer bytes, lines gather for a while. Waking up for each would cost more than reading it. */
const gather = { belowBytes: 8_192, ms: 100 };
/** The buffer's old lines arrive within this time. Later ones count whatever the clock says. */
const replayMs = 5_000;
/** How a line begins that is only for the access log. */
const dash = "-".charCodeAt(0);

/** Follows the buffer into which HAProxy logs the requests that it has drawn. */
export class RequestTap {
  readonly #clock: Clock;
  readonly #onRequest: (request: SeenRequest) => void;
  #open: { readonly path: string; readonly socket: Socket } | undefined;
  /** There is only one, so that reloads in quick succession do not pile up processes. */
  #former: Socket | undefined;
  /** Earlier requests have been counted, by this daemon or its predecessor, or are too old. */
  #heardUntilMs: number;

  constructor(clock: Clock, sinceMs: number, onRequest: (request: SeenRequest) => void) {
    this.#clock = clock;
    this.#heardUntilMs = sinceMs;
    this.#onRequest = onRequest;
  }

  /** Listens to the process with this command socket. A repeated call repairs a lost connection. */
  listenTo(path: string): void {
    const before = this.#open;
    if (path === before?.path && !before.socket.destroyed) return;
    const isNewProcess = before !== undefined && before.path !== path;
    if (isNewProcess) {
      this.#former?.destroy();
      this.#former = before.socket;
      this.#clock.setTimer(lingerMs, () => before.socket.destroy());
    }
    this.#open = { path, socket: this.#connect(path, isNewProcess ? 0 : this.#heardUntilMs) };
  }

  close(): void {
    this.#former?.destroy();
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
      this.#heardUntilMs = clock.now();
      clock.setTimer(length < gather.belowBytes ? gather.ms : 0, () => socket.resume());
      return false;
    };
    const socket = connect({ path, onread: { buffer, callback } }).on("error", () => {});
    socket.write(`${requestLogCommand}\n`);
    return socket;
  }
}
