import { closeSync, fstatSync } from "node:fs";
import { stat } from "node:fs/promises";
import { shutDown } from "../../../../../base/kernel/namespace-socket.ts";
import { duplicateProcessFd } from "../../../../../runtime/container/duplicate-fd.ts";
import { identifyProcess } from "../../../../../runtime/container/process-identity.ts";
import { proxyUid } from "./folder.ts";
import { sendHaproxyCommand } from "./send-command.ts";

/** The interval between sweeps. A stalled handshake is closed after one to two intervals. */
export const sweepMs = 20_000;

/** A client's connection has no multiplexer until its TLS handshake and its PROXY header are complete. */
const inHandshake = /^ *(\d+) : .* fe=https? nomux /gm;

/**
 * Closes connections whose handshake has stalled. HAProxy before 2.9 would keep them for the full one-hour idle timeout
 * of a request.
 */
export class HandshakeSweeper {
  /** The inodes of the sockets that were in their handshake at the last sweep. */
  #waiting = new Set<number>();

  /** Takes the command socket and the process id of a worker. */
  async sweep(socketPath: string, pid: number): Promise<void> {
    const info = await sendHaproxyCommand(socketPath, "show info");
    if (!/^Version: 2\.[0-8]\b/m.test(info)) return;
    const worker = await identifyProcess(pid);
    // The pid was reported by HAProxy and is untrusted, so verify the process's owner.
    if (worker === undefined || (await stat(`/proc/${pid}`)).uid !== proxyUid) return;
    const before = this.#waiting;
    this.#waiting = new Set();
    for (const [, fd] of (await sendHaproxyCommand(socketPath, "show fd")).matchAll(inHandshake)) {
      const inode = (await stat(`/proc/${pid}/fd/${fd}`).catch(() => undefined))?.ino;
      if (inode === undefined) continue;
      this.#waiting.add(inode);
      const copy = before.has(inode) ? await duplicateProcessFd(worker, Number(fd)) : undefined;
      if (copy === undefined) continue;
      // The fd may have been reused for another connection in the meantime.
      if (fstatSync(copy).ino === inode) shutDown(copy);
      closeSync(copy);
    }
  }
}
