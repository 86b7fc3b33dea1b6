import { useEffect, useState } from "preact/hooks";
import { errorMessage } from "../../base/errors.ts";
import { ApiError, api } from "../api/client.ts";

export interface Polled<T> {
  /** The last successful response. It stays during errors. */
  readonly value: T | undefined;
  readonly error: string | undefined;
  reload(): void;
}

/** Repeats a GET request of the daemon's API while the tab is visible. `path` may have a query. */
export function usePolled<T>(path: string, everyMs = 3000): Polled<T> {
  const [state, setState] = useState<{ path: string; value?: T; error?: string }>({ path });
  const [round, setRound] = useState(0);
  useEffect(() => {
    let active = true;
    let timer: number | undefined;
    const poll = async (): Promise<void> => {
      try {
        const value = document.hidden ? undefined : await api.get<T>(path);
        if (active && value !== undefined) setState({ path, value });
      } catch (cause) {
        const error = errorMessage(cause);
        if (active) setState((old) => (old.path === path ? { ...old, error } : { path, error }));
        // Each refusal adds a line to the audit log.
        if (cause instanceof ApiError && cause.status === 403) return;
      }
      if (active) timer = setTimeout(() => void poll(), everyMs);
    };
    void poll();
    return () => {
      active = false;
      clearTimeout(timer);
    };
  }, [path, everyMs, round]);
  const current = state.path === path ? state : undefined;
  return { value: current?.value, error: current?.error, reload: () => setRound((n) => n + 1) };
}
