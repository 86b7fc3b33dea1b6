import type { ClusterChangesJson } from "../../../api/wire/console.ts";
import { hasStatus } from "../../../client/routes/api-error.ts";
import { callConsole, connectionHint } from "../api/client.ts";
import { openSocket } from "../api/socket.ts";
import { applyChanges, type Cluster, emptyCluster } from "./cluster.ts";
import { Store, useStore } from "./store.ts";
import { whenVisible } from "./visible.ts";

const retryMs = 1000;
const cluster = new Store(emptyCluster);

/** Whether the server has refused this browser's token. */
export const isTokenRejected = new Store(false);

/** The current cluster. The component is rendered again at each change. */
export function useCluster(): Cluster {
  return useStore(cluster);
}

/** Keeps the cluster state up to date. Disconnects while the tab is hidden, to avoid load on the manager. */
export async function followCluster(): Promise<never> {
  for (;;) {
    await whenVisible();
    try {
      // Check the session over HTTP first, because a failed WebSocket does not expose its status code.
      await callConsole("/console/session");
      isTokenRejected.set(false);
      await receiveWhileVisible();
    } catch (error) {
      const problem = { title: "The console has lost its connection", detail: connectionHint };
      if (hasStatus(error, 401)) isTokenRejected.set(true);
      else cluster.set({ ...cluster.value, problem });
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }
}

async function receiveWhileVisible(): Promise<void> {
  const connection = new AbortController();
  const { signal } = connection;
  document.addEventListener("visibilitychange", () => connection.abort(), { signal });
  let received = emptyCluster;
  const receive = (bytes: Uint8Array): void => {
    const changes = JSON.parse(new TextDecoder().decode(bytes)) as ClusterChangesJson;
    received = applyChanges(received, changes);
    const { daemon, problem } = received;
    // `daemon` is undefined until this connection has delivered a full state. Until then, keep showing the previous
    // connection's state.
    cluster.set(daemon === undefined ? { ...cluster.value, problem } : received);
  };
  await openSocket("/console/cluster", {}, receive, signal).ended.finally(() => connection.abort());
}
