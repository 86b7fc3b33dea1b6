import { useEffect, useState } from "preact/hooks";
import { errorMessage } from "../../base/errors.ts";
import { api, isRefusal, lacksRoute } from "../api/client.ts";
import { whenVisible } from "./visible.ts";

/** The pause after an error of a request that is not repeated anyway, or that needs an upgrade of the daemon. */
const slowRetryMs = 30_000;
const tooOld = "This needs a newer version of Skep on the managers.";

export interface Polled<T> {
  /** The last successful response. It stays during errors. */
  readonly value: T | undefined;
  readonly error: string | undefined;
  /** The error is that the daemon does not have the route. */
  readonly isMissing: boolean;
  reload(): void;
}

interface State<T> {
  readonly path: string;
  readonly value?: T;
  readonly cause?: unknown;
}

/** Repeats a GET request of the daemon's API while the tab is visible. `path` may have a query. */
export function usePolled<T>(path: string, everyMs = 3000): Polled<T> {
  return useLoaded(path, "", everyMs);
}

/** Makes a GET request once for each `revision`, and also every `everyMs` if that is given. */
export function useLoaded<T>(path: string, revision: string | number, everyMs?: number): Polled<T> {
  const [state, setState] = useState<State<T>>({ path });
  const [round, setRound] = useState(0);
  useEffect(() => {
    let active = true;
    let timer: number | undefined;
    const poll = async (): Promise<void> => {
      await whenVisible();
      if (!active) return;
      let pauseMs = everyMs;
      try {
        const value = await api.get<T>(path);
        if (active) setState({ path, value });
      } catch (cause) {
        if (active) setState((old) => (old.path === path ? { ...old, cause } : { path, cause }));
        // Each refusal adds a line to the audit log.
        if (isRefusal(cause)) return;
        if (pauseMs === undefined || lacksRoute(cause)) pauseMs = slowRetryMs;
      }
      if (active && pauseMs !== undefined) timer = setTimeout(() => void poll(), pauseMs);
    };
    void poll();
    return () => {
      active = false;
      clearTimeout(timer);
    };
  }, [path, everyMs, revision, round]);
  const { value, cause }: State<T> = state.path === path ? state : { path };
  const isMissing = lacksRoute(cause);
  const error = cause === undefined ? undefined : isMissing ? tooOld : errorMessage(cause);
  return { value, error, isMissing, reload: () => setRound((n) => n + 1) };
}
