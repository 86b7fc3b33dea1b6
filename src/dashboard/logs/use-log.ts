import { useEffect, useState } from "preact/hooks";
import { errorMessage } from "../../base/errors.ts";
import type { Ref } from "../../client/routes/api.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { api } from "../api/daemon.ts";
import { LogBuffer, type LogLine } from "./log-buffer.ts";

const drawEveryMs = 250;
const retryMs = 3000;

export type LogSource = Ref<"services" | "tasks" | "stacks">;

/** What the nodes are asked for. The times are in seconds. */
export interface LogChoice {
  readonly tail: number;
  readonly grep: string | undefined;
  readonly since: number | undefined;
  readonly until: number | undefined;
}

export interface LogState {
  readonly lines: readonly LogLine[];
  readonly error: string | undefined;
  /** The nodes have not yet gone through all existing lines. */
  readonly isReading: boolean;
}

const unread: LogState = { lines: [], error: undefined, isReading: true };

/** Reads the existing lines, and then follows until the range ends. After an interruption it begins again. */
export function useLog({ kind, id }: LogSource, choice: LogChoice): LogState {
  const { tail, grep, since, until } = choice;
  const [state, setState] = useState(unread);
  useEffect(() => {
    const closed = new AbortController();
    const query = { ...choice, stdout: 1, stderr: 1, json: 1, kept: 1 };
    const isOver = () => Date.now() / 1000 > (until ?? Infinity);
    let changed: LogBuffer | undefined;
    let timer: number | undefined;
    let patienceMs = retryMs;
    let attempt = new AbortController();
    const draw = (more: Partial<LogState> = {}): void => {
      const news = changed && { lines: changed.lines(), error: changed.error };
      changed = undefined;
      if (!closed.signal.aborted) setState((before) => ({ ...before, ...news, ...more }));
    };
    const read = async (signal: AbortSignal): Promise<void> => {
      const buffer = new LogBuffer();
      const take = (bytes: Uint8Array): void => {
        buffer.push(bytes);
        changed = buffer;
      };
      await api[kind].logs(id, query).follow(take, signal);
      changed = buffer;
      draw({ isReading: false });
      if (closed.signal.aborted) return;
      // A node that was missing may be back soon, or never.
      patienceMs = buffer.error === undefined ? retryMs : 2 * patienceMs;
      if (buffer.error !== undefined) timer = setTimeout(begin, patienceMs);
      if (isOver()) return;
      const onward = { ...query, follow: 1, since: Math.max(since ?? 0, buffer.resume()) };
      await api[kind].logs(id, onward).follow(take, signal);
      if (!isOver() && !signal.aborted) throw new Error(buffer.error);
    };
    const fail = (cause: unknown): void => {
      const isFinal = hasStatus(cause, 400) || closed.signal.aborted;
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
    const drawing = setInterval(() => changed && draw(), drawEveryMs);
    setState(unread);
    begin();
    return () => {
      closed.abort();
      attempt.abort();
      clearInterval(drawing);
      clearTimeout(timer);
    };
  }, [kind, id, tail, grep, since, until]);
  return state;
}
