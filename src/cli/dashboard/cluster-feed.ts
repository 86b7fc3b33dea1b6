import { once } from "node:events";
import type { WebSocket } from "ws";
import type { ApiClient } from "../../client/connection/client.ts";
import { pause } from "../pause.ts";
import { clusterChanges } from "./cluster-changes.ts";
import { type ClusterReading, noAnswer, nothingRead, readCluster } from "./read-cluster.ts";
import type { SocketCall } from "./route.ts";

const pauseMinMs = 1000;
const pauseMaxMs = 10_000;
/** The pause is this multiple of a reading's duration, so that a large cluster's manager is asked less often. */
const pauseFactor = 5;
/** After this time without an answer, the pages are told that they show an old state. */
const patienceMs = 8000;
/** A page that is further behind is disconnected. It then connects again and gets the current state. */
const backlogBytesMax = 64 * 1024 * 1024;

/**
 * Sends the cluster's changes to all open pages. It polls, because the Docker API has no events for tasks, and it does
 * so only while a page is connected.
 */
export class ClusterFeed {
  readonly #client: ApiClient;
  readonly #pages = new Set<WebSocket>();
  #reading = nothingRead;
  #polling = false;
  #wake = new AbortController();
  #cancel = new AbortController();

  constructor(client: ApiClient) {
    this.#client = client;
  }

  /** Serves one page until it disconnects. */
  async serve({ socket, signal }: SocketCall): Promise<void> {
    this.#pages.add(socket);
    send([socket], nothingRead, this.#reading);
    if (!this.#polling) void this.#poll();
    await once(signal, "abort");
    this.#pages.delete(socket);
  }

  /** Skips the next pause, so that a user's change appears at once. */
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
      const late = setTimeout(() => {
        this.#publish({ problem: noAnswer(this.#client.host), ...this.#reading });
      }, patienceMs);
      this.#publish(await readCluster(this.#client, this.#reading, this.#cancel));
      clearTimeout(late);
      const tookMs = this.#reading.problem === undefined ? performance.now() - startMs : 0;
      // Each refusal adds a line to the audit log.
      const pauseMs = this.#reading.denied
        ? pauseMaxMs
        : Math.min(pauseMaxMs, Math.max(pauseMinMs, tookMs * pauseFactor));
      if (!this.#wake.signal.aborted) await pause(this.#wake.signal, pauseMs);
    }
    this.#reading = nothingRead;
    this.#polling = false;
  }

  #publish(reading: ClusterReading): void {
    send(this.#pages, this.#reading, reading);
    this.#reading = reading;
  }
}

function send(pages: Iterable<WebSocket>, before: ClusterReading, after: ClusterReading): void {
  const changes = clusterChanges(before, after);
  if (changes === undefined) return;
  const message = Buffer.from(JSON.stringify(changes));
  for (const page of pages) {
    if (page.bufferedAmount > backlogBytesMax) page.terminate();
    else page.send(message);
  }
}
