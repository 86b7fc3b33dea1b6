import type { ClusterChangesJson } from "../../api/wire/console.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { callConsole, serverGone } from "../api/client.ts";
import { openSocket } from "../api/socket.ts";
import { applyChanges, type Cluster, emptyCluster } from "./cluster.ts";
import { Store, useStore } from "./store.ts";
import { whenVisible } from "./visible.ts";

const retryMs = 1000;
const cluster = new Store(emptyCluster);

/** Whether the server has refused this browser's token. */
export const refused = new Store(false);

/** The current cluster. The component is rendered again at each change. */
export function useCluster(): Cluster {
  return useStore(cluster);
}

/** Keeps the cluster current for the life of the page. A hidden tab disconnects, so that it costs the manager nothing. */
export async function followCluster(): Promise<never> {
  for (;;) {
    await whenVisible();
    try {
      // A failed WebSocket does not tell the page why, but a request does.
      await callConsole("/console/session");
      refused.set(false);
      await receiveWhileVisible();
    } catch (error) {
      const problem = { title: "The console has lost its connection", detail: serverGone };
      if (hasStatus(error, 401)) refused.set(true);
      else cluster.set({ ...cluster.value, problem });
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }
}

async function receiveWhileVisible(): Promise<void> {
  const ending = new AbortController();
  const { signal } = ending;
  document.addEventListener("visibilitychange", () => ending.abort(), { signal });
  let received = emptyCluster;
  const receive = (bytes: Uint8Array): void => {
    const changes = JSON.parse(new TextDecoder().decode(bytes)) as ClusterChangesJson;
    received = applyChanges(received, changes);
    const { daemon, problem } = received;
    // The state from an earlier connection stays until there is a new one.
    cluster.set(daemon === undefined ? { ...cluster.value, problem } : received);
  };
  await openSocket("/console/cluster", {}, receive, signal).ended.finally(() => ending.abort());
}
