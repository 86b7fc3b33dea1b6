import { useEffect, useState } from "preact/hooks";
import type { EventJson } from "../../api/wire/event.ts";
import { errorMessage } from "../../base/errors.ts";
import { isRefusal } from "../api/client.ts";
import { api } from "../api/daemon.ts";
import { whenVisible } from "../state/visible.ts";
import { type EventRow, eventRow } from "./event-row.ts";

/** Older events are dropped. */
const eventsMax = 1000;
const drawEveryMs = 500;
const retryMs = 3000;
const query = { since: 1, tail: eventsMax, filters: JSON.stringify({ scope: ["swarm"] }) };

export type KeyedEvent = EventRow & { readonly key: number };

interface Events {
  /** Newest first; undefined at the very start. */
  readonly events: readonly KeyedEvent[] | undefined;
  readonly error: string | undefined;
}

/** Follows the swarm's events while the tab is visible. After an interruption it reads those that are kept again. */
export function useEvents(): Events {
  const [events, setEvents] = useState<readonly KeyedEvent[]>();
  const [error, setError] = useState<string>();
  useEffect(() => {
    let active = true;
    let ending = new AbortController();
    let timer: number | undefined;
    let changed: readonly KeyedEvent[] | undefined;
    const follow = async (): Promise<void> => {
      await whenVisible();
      if (!active) return;
      ending = new AbortController();
      // A stream without events gives no sign that it works, except that it stays open.
      timer = setTimeout(() => {
        setError(undefined);
        setEvents((old) => old ?? []);
      }, 2 * drawEveryMs);
      const take = reader((all) => {
        changed = all;
      });
      const cause = await api.system
        .events(query)
        .follow(take, ending.signal)
        .catch((reason: unknown) => reason);
      clearTimeout(timer);
      if (!active) return;
      if (cause !== undefined) setError(errorMessage(cause));
      // Each refusal adds a line to the audit log.
      if (isRefusal(cause)) return;
      timer = setTimeout(() => void follow(), ending.signal.aborted ? 0 : retryMs);
    };
    const drawing = setInterval(() => {
      if (changed) setEvents(changed.toSorted((a, b) => b.timeMs - a.timeMs || b.key - a.key));
      changed = undefined;
    }, drawEveryMs);
    const onVisibility = (): void => {
      if (document.hidden) ending.abort();
    };
    document.addEventListener("visibilitychange", onVisibility);
    void follow();
    return () => {
      active = false;
      ending.abort();
      clearTimeout(timer);
      clearInterval(drawing);
      document.removeEventListener("visibilitychange", onVisibility);
    };
  }, []);
  return { events, error };
}

/** Takes the chunks of one stream, which may end within a line. */
function reader(onEvents: (all: readonly KeyedEvent[]) => void): (bytes: Uint8Array) => void {
  const decoder = new TextDecoder();
  const all: KeyedEvent[] = [];
  let rest = "";
  let key = 0;
  return (bytes) => {
    const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) all.push({ ...eventRow(JSON.parse(line) as EventJson), key: key++ });
    all.splice(0, all.length - eventsMax);
    onEvents(all);
  };
}
