import type { Clock } from "../../../../base/clock.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { LogBroker } from "../../../../manager/logs/log-broker.ts";
import type { Store } from "../../../../store/store.ts";
import { readLastLines } from "../../../monitoring/manager/task-failures/last-lines.ts";

export interface FailureLogDeps {
  readonly store: Store;
  readonly logBroker: Pick<LogBroker, "subscribe">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** When a task causes a deploy to fail, copies the tail of its log into the release, so that it outlives the task. */
export function startFailureLogs(deps: FailureLogDeps): { stop(): Promise<void> } {
  const stopping = new AbortController();
  const reading = new Map<string, Promise<void>>();
  const copyIfNeeded = ({ id, state, failure }: Release): void => {
    if (state !== "RELEASE_UNDOING" || !failure?.taskId || failure.isLogRead) return;
    if (reading.has(id)) return;
    const copied = copyLog(id, failure.taskId, stopping.signal, deps)
      .catch((err: unknown) =>
        deps.log.debug({ err, release: id }, "a failed task's log is missing"),
      )
      .finally(() => reading.delete(id));
    reading.set(id, copied);
  };
  const unsubscribe = deps.store.subscribe((events) => {
    for (const event of events) {
      if (event.table === "release" && event.kind !== "remove") copyIfNeeded(event.object);
    }
  });
  for (const release of deps.store.view().all("release")) copyIfNeeded(release);
  return {
    async stop() {
      unsubscribe();
      stopping.abort();
      await Promise.all(reading.values());
    },
  };
}

async function copyLog(
  id: string,
  taskId: string,
  signal: AbortSignal,
  deps: FailureLogDeps,
): Promise<void> {
  const { logBroker: logs, clock, store } = deps;
  const hasNode = Boolean(store.view().get("task", taskId)?.nodeId);
  const read = () => readLastLines(taskId, { logs, clock }, signal);
  let lines = hasNode ? await read() : undefined;
  // The node may need longer to find a new leader.
  if (lines?.logError) lines = await read();
  const log = lines?.logLines.join("\n") ?? "";
  signal.throwIfAborted();
  await store.update((tx) => {
    const release = tx.get("release", id);
    if (release?.failure?.taskId !== taskId) return;
    tx.update("release", { ...release, failure: { ...release.failure, log, isLogRead: true } });
  });
}
