import { useEffect, useState } from "preact/hooks";
import { errorMessage } from "../../../base/errors.ts";
import type { Ref } from "../../../client/routes/api.ts";
import { hasStatus } from "../../../client/routes/api-error.ts";
import { api } from "../api/daemon.ts";
import { LogBuffer, type LogLine } from "./log-buffer.ts";

const drawEveryMs = 250;
const retryMs = 3000;

export type LogSource = Ref<"services" | "tasks" | "stacks">;

/** The parameters of a log request. Times are Unix seconds. */
export interface LogViewQuery {
  readonly tail: number;
  readonly grep: string | undefined;
  /** The lines around each match. */
  readonly before: number | undefined;
  readonly after: number | undefined;
  readonly since: number | undefined;
  readonly until: number | undefined;
}

export interface LogState {
  readonly lines: readonly LogLine[];
  readonly error: string | undefined;
  /** True while the existing lines are still loading. */
  readonly isReading: boolean;
}

const initialState: LogState = { lines: [], error: undefined, isReading: true };

/** Loads the existing lines, then follows the log until the range ends. Starts over after an interruption. */
export function useLog({ kind, id }: LogSource, options: LogViewQuery): LogState {
  const { tail, grep, before, after, since, until } = options;
  const [state, setState] = useState(initialState);
  useEffect(() => {
    const closed = new AbortController();
    // `kept` includes the logs of removed tasks.
    const query = { ...options, stdout: 1, stderr: 1, json: 1, kept: 1 };
    const isPastRange = () => Date.now() / 1000 > (until ?? Infinity);
    // The buffer, while it has changes that are not drawn yet.
    let dirtyBuffer: LogBuffer | undefined;
    let timer: number | undefined;
    let backoffMs = retryMs;
    let attempt = new AbortController();
    const draw = (more: Partial<LogState> = {}): void => {
      const updates = dirtyBuffer && { lines: dirtyBuffer.lines(), error: dirtyBuffer.error };
      dirtyBuffer = undefined;
      if (!closed.signal.aborted) setState((shown) => ({ ...shown, ...updates, ...more }));
    };
    const read = async (signal: AbortSignal): Promise<void> => {
      const buffer = new LogBuffer();
      const onData = (bytes: Uint8Array): void => {
        buffer.push(bytes);
        dirtyBuffer = buffer;
      };
      await api[kind].logs(id, query).follow(onData, signal);
      dirtyBuffer = buffer;
      draw({ isReading: false });
      if (closed.signal.aborted) return;
      // If some node's lines are missing, reload with exponential backoff: it may come back soon, or never.
      backoffMs = buffer.error === undefined ? retryMs : 2 * backoffMs;
      if (buffer.error !== undefined) timer = setTimeout(begin, backoffMs);
      if (isPastRange()) return;
      const followQuery = { ...query, follow: 1, since: Math.max(since ?? 0, buffer.resume()) };
      await api[kind].logs(id, followQuery).follow(onData, signal);
      // The stream has ended unexpectedly. Throwing leads to a retry.
      if (!isPastRange() && !signal.aborted) throw new Error(buffer.error);
    };
    const fail = (cause: unknown): void => {
      // An invalid pattern or a missing right would fail again.
      const isFinal = hasStatus(cause, 400, 403) || closed.signal.aborted;
      const title = isFinal ? "" : "The log cannot be read; the console keeps trying.\n";
      draw({ isReading: false, error: title + errorMessage(cause) });
      clearTimeout(timer);
      if (!isFinal) timer = setTimeout(begin, retryMs);
    };
    const begin = (): void => {
      attempt.abort();
      attempt = new AbortController();
      read(attempt.signal).catch(fail);
    };
    const drawing = setInterval(() => dirtyBuffer && draw(), drawEveryMs);
    setState(initialState);
    begin();
    return () => {
      closed.abort();
      attempt.abort();
      clearInterval(drawing);
      clearTimeout(timer);
    };
  }, [kind, id, tail, grep, before, after, since, until]);
  return state;
}
