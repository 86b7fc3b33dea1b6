import { rm } from "node:fs/promises";
import { replaceWithoutFsync } from "../../base/atomic-file.ts";
import { readText } from "../../base/read-text.ts";
import type { Peers } from "./plan-tunnel.ts";

/**
 * The endpoints that the daemon has last given to a WireGuard device, which outlives the daemon. Without them, the next
 * daemon could not tell a peer that has roamed from one whose address has changed in the meantime.
 */
export class ConfiguredEndpoints {
  readonly #path: string;
  #savedText: string | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** The peers with their saved endpoints. A peer for which none is saved keeps its own. */
  restore(peers: Peers): Peers {
    const lines = readText(this.#path).matchAll(/^(\S+) (\S+)\n/gm);
    const saved = new Map([...lines].map(([, key, endpoint]) => [key, endpoint]));
    return new Map(
      [...peers].map(([key, peer]) => [
        key,
        { ...peer, endpoint: saved.get(key) ?? peer.endpoint },
      ]),
    );
  }

  /** Never rejects, because a full disk must not stop the tunnel. The next call tries again. */
  async save(peers: Peers): Promise<void> {
    const text = [...peers].map(([key, { endpoint }]) => `${key} ${endpoint}\n`).join("");
    if (text === this.#savedText) return;
    this.#savedText = await replaceWithoutFsync(this.#path, text).then(
      () => text,
      () => undefined,
    );
  }

  async remove(): Promise<void> {
    this.#savedText = undefined;
    await rm(this.#path, { force: true });
  }
}
