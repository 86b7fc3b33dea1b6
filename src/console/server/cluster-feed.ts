import { once } from "node:events";
import type { WebSocket } from "ws";
import type { ApiClient } from "../../client/connection/client.ts";
import { pause } from "../../operations/pause.ts";
import { clusterChanges } from "./cluster-changes.ts";
import {
  type ClusterSnapshot,
  daemonTimeoutProblem,
  emptyClusterSnapshot,
  readCluster,
} from "./read-cluster.ts";
import type { SocketCall } from "./route.ts";

const pollDelayMinMs = 1000;
const pollDelayMaxMs = 10_000;
/**
 * The delay between polls is this multiple of the last poll's duration, so that large clusters are polled less often.
 */
const pollDelayFactor = 5;
/** If a poll takes longer than this, the pages are warned that their data is stale. */
const staleAfterMs = 8000;
/** A page with a larger send backlog is disconnected. It then reconnects and gets the current state. */
const backlogBytesMax = 64 * 1024 * 1024;

/**
 * Sends the cluster's changes to all open pages. It polls, because the Docker API has no events for tasks, and it does
 * so only while a page is connected.
 */
export class ClusterFeed {
  readonly #client: ApiClient;
  readonly #pages = new Set<WebSocket>();
  #snapshot = emptyClusterSnapshot;
  #polling = false;
  #wake = new AbortController();
  #cancel = new AbortController();

  constructor(client: ApiClient) {
    this.#client = client;
  }

  /** Serves one page until it disconnects. */
  async serve({ socket, signal }: SocketCall): Promise<void> {
    this.#pages.add(socket);
    send([socket], emptyClusterSnapshot, this.#snapshot);
    if (!this.#polling) void this.#poll();
    await once(signal, "abort");
    this.#pages.delete(socket);
  }

  /** Polls again without delay, so that a user's change appears immediately. */
  refresh(): void {
    this.#wake.abort();
  }

  close(): void {
    this.#pages.clear();
    this.#cancel.abort();
    this.#wake.abort();
  }

  async #poll(): Promise<void> {
    this.#polling = true;
    while (this.#pages.size > 0) {
      this.#wake = new AbortController();
      this.#cancel = new AbortController();
      const startMs = performance.now();
      const staleTimer = setTimeout(() => {
        // The spread comes last, so an existing problem takes precedence.
        this.#publish({ problem: daemonTimeoutProblem(this.#client.host), ...this.#snapshot });
      }, staleAfterMs);
      this.#publish(await readCluster(this.#client, this.#snapshot, this.#cancel));
      clearTimeout(staleTimer);
      // The duration of a failed poll says nothing about the cluster's size.
      const tookMs = this.#snapshot.problem === undefined ? performance.now() - startMs : 0;
      // Back off when access is denied, because each denial is written to the audit log.
      const delayMs = this.#snapshot.denied
        ? pollDelayMaxMs
        : Math.min(pollDelayMaxMs, Math.max(pollDelayMinMs, tookMs * pollDelayFactor));
      if (!this.#wake.signal.aborted) await pause(this.#wake.signal, delayMs);
    }
    this.#snapshot = emptyClusterSnapshot;
    this.#polling = false;
  }

  #publish(snapshot: ClusterSnapshot): void {
    send(this.#pages, this.#snapshot, snapshot);
    this.#snapshot = snapshot;
  }
}

function send(pages: Iterable<WebSocket>, before: ClusterSnapshot, after: ClusterSnapshot): void {
  const changes = clusterChanges(before, after);
  if (changes === undefined) return;
  const message = Buffer.from(JSON.stringify(changes));
  for (const page of pages) {
    if (page.bufferedAmount > backlogBytesMax) page.terminate();
    else page.send(message);
  }
}
