import { useCallback, useEffect, useState } from "preact/hooks";
import { errorMessage } from "../../base/errors.ts";
import { isRefusal, lacksRoute } from "../api/client.ts";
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
  /** The error is that the user lacks a right. */
  readonly isRefused: boolean;
  reload(): void;
}

type Read<T, Args extends unknown[]> = (...args: Args) => Promise<T>;

interface State<T> {
  readonly call: unknown;
  readonly value?: T;
  readonly cause?: unknown;
}

/** Repeats a method of `api` while the tab is visible. `read` must not be made anew for each rendering. */
export function usePolled<T, A extends unknown[]>(read: Read<T, A>, args: NoInfer<A>, ms = 3000) {
  return useLoaded(read, args, "", ms);
}

/** Calls `read` once for each `revision`, and also every `everyMs` if that is given. */
export function useLoaded<T, A extends unknown[]>(
  read: Read<T, A>,
  args: NoInfer<A>,
  revision: string | number,
  everyMs?: number,
): Polled<T> {
  const call = useCallback(() => read(...args), [read, JSON.stringify(args)]);
  const [state, setState] = useState<State<T>>({ call });
  const [round, setRound] = useState(0);
  useEffect(() => {
    let active = true;
    let timer: number | undefined;
    const poll = async (): Promise<void> => {
      await whenVisible();
      if (!active) return;
      let pauseMs = everyMs;
      try {
        const value = await call();
        if (active) setState({ call, value });
      } catch (cause) {
        if (active) setState((old) => (old.call === call ? { ...old, cause } : { call, cause }));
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
  }, [call, everyMs, revision, round]);
  const { value, cause }: State<T> = state.call === call ? state : { call };
  const isMissing = lacksRoute(cause);
  const error = cause === undefined ? undefined : isMissing ? tooOld : errorMessage(cause);
  return {
    value,
    error,
    isMissing,
    isRefused: isRefusal(cause),
    reload: () => setRound((n) => n + 1),
  };
}
