import { connect, type Socket } from "node:net";
import type { Clock } from "../../../../base/clock.ts";
import { LineSplitter } from "../../../../runtime/logs/log-parser.ts";
import { accessLogCommand, parseAccessLine } from "../proxy/plans/access-log.ts";
import type { AccessLogFiles } from "./access-log-files.ts";

/** How long to keep reading from the old worker after a reload. It cannot exit while the connection is open. */
const lingerMs = 5_000;

export interface AccessLogTapDeps {
  readonly files: Pick<AccessLogFiles, "append" | "writtenAtMs">;
  /** Whether the service has routes on this node. Validates the id before it is used as a folder name. */
  readonly isKnown: (serviceId: string) => boolean;
  readonly clock: Clock;
}

/** Copies the lines from HAProxy's buffer into the files. HAProxy drops lines when this falls behind. */
export class AccessLogTap {
  readonly #deps: AccessLogTapDeps;
  #open: { readonly path: string; readonly socket: Socket } | undefined;

  constructor(deps: AccessLogTapDeps) {
    this.#deps = deps;
  }

  /** Switches to the worker with this command socket, or stops if undefined. Calling it again reconnects if needed. */
  listenTo(path: string | undefined): void {
    const before = this.#open;
    if (path === before?.path && !before?.socket.destroyed) return;
    if (path === undefined) {
      before?.socket.destroy();
      this.#open = undefined;
      return;
    }
    const isNewProcess = before !== undefined && before.path !== path;
    if (isNewProcess) this.#deps.clock.setTimer(lingerMs, () => before.socket.destroy());
    const socket = connect(path).on("error", () => {});
    socket.write(`${accessLogCommand}\n`);
    this.#open = { path, socket };
    this.#copy(socket, isNewProcess).catch(() => socket.destroy());
  }

  async #copy(socket: Socket, isNewProcess: boolean): Promise<void> {
    const { files, isKnown } = this.#deps;
    // Each connection replays the whole buffer, so skip the lines that were already written.
    const afterMs = isNewProcess ? 0 : await files.writtenAtMs();
    const splitter = new LineSplitter();
    for await (const chunk of socket) {
      const lines = splitter.push(chunk).flatMap((line) => parseAccessLine(line) ?? []);
      await files.append(
        lines.filter(({ serviceId, atMs }) => atMs > afterMs && isKnown(serviceId)),
      );
    }
  }
}
