import { closeSync, fstatSync } from "node:fs";
import { stat } from "node:fs/promises";
import { shutDown } from "../../../../base/kernel/namespace-socket.ts";
import { copyFileOf } from "../../../../runtime/container/copy-file-of.ts";
import { identifyProcess } from "../../../../runtime/container/process-identity.ts";
import { ask } from "./ask.ts";
import { proxyUid } from "./folder.ts";

/** The pause between two sweeps. A handshake gets between one and two of them. */
export const sweepMs = 20_000;

/** A client's connection has no multiplexer until its TLS handshake and its PROXY header are complete. */
const inHandshake = /^ *(\d+) : .* fe=https? nomux /gm;

/**
 * Ends the connections whose handshake does not finish. Before version 2.9, HAProxy gives it the whole hour for which a
 * request may be silent.
 */
export class HandshakeSweeper {
  /** The inodes of the sockets that were in their handshake at the last sweep. */
  #waiting = new Set<number>();

  /** Takes the command socket and the process id of a worker. */
  async sweep(socketPath: string, pid: number): Promise<void> {
    const info = await ask(socketPath, "show info");
    if (!/^Version: 2\.[0-8]\b/m.test(info)) return;
    const worker = await identifyProcess(pid);
    // HAProxy itself has named the process.
    if (worker === undefined || (await stat(`/proc/${pid}`)).uid !== proxyUid) return;
    const before = this.#waiting;
    this.#waiting = new Set();
    for (const [, fd] of (await ask(socketPath, "show fd")).matchAll(inHandshake)) {
      const inode = (await stat(`/proc/${pid}/fd/${fd}`).catch(() => undefined))?.ino;
      if (inode === undefined) continue;
      this.#waiting.add(inode);
      const copy = before.has(inode) ? await copyFileOf(worker, Number(fd)) : undefined;
      if (copy === undefined) continue;
      // The number may have passed to another connection meanwhile.
      if (fstatSync(copy).ino === inode) shutDown(copy);
      closeSync(copy);
    }
  }
}
