import { connect, type Socket } from "node:net";
import type { Clock } from "../../../base/clock.ts";
import { LineSplitter } from "../../../runtime/logs/log-parser.ts";
import { accessLogCommand, parseAccessLine } from "../proxy/plans/access-log.ts";
import type { AccessLogFiles } from "./access-log-files.ts";

/** After a reload, the former process is heard for this long. An open connection would keep it from ending. */
const lingerMs = 5_000;

export interface AccessLogTapDeps {
  readonly files: Pick<AccessLogFiles, "append" | "writtenAtMs">;
  /** Whether the service has routes on this node. Only such an id becomes the name of a folder. */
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

  /** Listens to the process with this command socket, or to none. A repeated call repairs a lost connection. */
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
    // Each connection begins with all lines in the buffer, some of which an earlier one may have written.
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
