import { BoundedQueue } from "../base/async/bounded-queue.ts";
import { ClusterError } from "../base/errors.ts";
import type { StoreEvent, TableName } from "./objects.ts";
import type { Store } from "./store.ts";

const queuedMax = 10_000;

export interface WatchOptions {
  /** The tables to watch; all by default. */
  readonly tables?: readonly TableName[];
  readonly signal: AbortSignal;
}

/**
 * Returns every change from now on, in order, until the signal is aborted. Throws RESOURCE_EXHAUSTED when the reader is
 * 10,000 changes behind, because it has missed some.
 */
export function watchStore(
  store: Store,
  options: WatchOptions,
): AsyncGenerator<StoreEvent, void, void> {
  const queue = new BoundedQueue<StoreEvent>({ itemsMax: queuedMax, onFull: "refuse" });
  const isWanted = (table: TableName) => options.tables?.includes(table) ?? true;
  const unsubscribe = store.subscribe((events) => {
    for (const event of events) {
      if (isWanted(event.table) && !queue.push(event)) queue.close();
    }
  });
  const end = () => {
    unsubscribe();
    queue.close();
  };
  options.signal.addEventListener("abort", end, { once: true });
  if (options.signal.aborted) end();
  return read(queue, options.signal, () => {
    end();
    options.signal.removeEventListener("abort", end);
  });
}

async function* read(
  queue: BoundedQueue<StoreEvent>,
  signal: AbortSignal,
  end: () => void,
): AsyncGenerator<StoreEvent, void, void> {
  try {
    yield* queue;
    if (!signal.aborted) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        `the watcher fell ${queuedMax} changes behind: read the objects again and start a new watch`,
      );
    }
  } finally {
    end();
  }
}
