import { useCallback, useEffect, useState } from "preact/hooks";
import { errorMessage } from "../../../base/errors.ts";
import { isForbidden } from "../api/client.ts";
import { whenVisible } from "./visible.ts";

/** The retry delay for one-off requests. */
const slowRetryMs = 30_000;

export interface Polled<T> {
  /** The last successful response. It stays during errors other than 403. */
  readonly value: T | undefined;
  readonly error: string | undefined;
  /** Whether the error is a 403. */
  readonly isForbidden: boolean;
  reload(): void;
}

type Read<T, Args extends unknown[]> = (...args: Args) => Promise<T>;

interface State<T> {
  /** The request that this state belongs to, so that a result for earlier arguments is never returned. */
  readonly call: unknown;
  readonly value?: T;
  readonly cause?: unknown;
}

/** Polls an `api` method while the tab is visible. `read` must be referentially stable across renders. */
export function usePolled<T, A extends unknown[]>(read: Read<T, A>, args: NoInfer<A>, ms = 3000) {
  return useLoaded(read, args, "", ms);
}

/**
 * Calls `read` on mount and whenever `args` or `revision` change, and also every `everyMs` if that is given. Pass "" as
 * the revision if nothing else should trigger a reload.
 */
export function useLoaded<T, A extends unknown[]>(
  read: Read<T, A>,
  args: NoInfer<A>,
  revision: string | number,
  everyMs?: number,
): Polled<T> {
  const call = useCallback(() => read(...args), [read, JSON.stringify(args)]);
  const [state, setState] = useState<State<T>>({ call });
  const [reloadCount, setReloadCount] = useState(0);
  useEffect(() => {
    let active = true;
    let timer: number | undefined;
    const poll = async (): Promise<void> => {
      await whenVisible();
      if (!active) return;
      let delayMs = everyMs;
      try {
        const value = await call();
        if (active) setState({ call, value });
      } catch (cause) {
        const keepsValue = (old: State<T>) => old.call === call && !isForbidden(cause);
        if (active) setState((old) => (keepsValue(old) ? { ...old, cause } : { call, cause }));
        // Do not retry a 403, since each one adds a line to the audit log.
        if (isForbidden(cause)) return;
        delayMs ??= slowRetryMs;
      }
      if (active && delayMs !== undefined) timer = setTimeout(() => void poll(), delayMs);
    };
    void poll();
    return () => {
      active = false;
      clearTimeout(timer);
    };
  }, [call, everyMs, revision, reloadCount]);
  const { value, cause }: State<T> = state.call === call ? state : { call };
  return {
    value,
    error: cause === undefined ? undefined : errorMessage(cause),
    isForbidden: isForbidden(cause),
    reload: () => setReloadCount((n) => n + 1),
  };
}
