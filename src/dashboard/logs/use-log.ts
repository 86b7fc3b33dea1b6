import { useEffect, useState } from "preact/hooks";
import { errorMessage } from "../../base/errors.ts";
import type { Ref } from "../../client/routes/api.ts";
import { api } from "../api/daemon.ts";
import { LogBuffer, type LogLine } from "./log-buffer.ts";

const drawEveryMs = 250;
const retryMs = 3000;

/** Follows the log of a service or task. After an interruption it reads the last `tail` lines again. */
export function useLog(
  { kind, id }: Ref<"services" | "tasks">,
  tty: boolean,
  tail: number,
): { lines: readonly LogLine[]; error: string | undefined } {
  const [lines, setLines] = useState<readonly LogLine[]>([]);
  const [error, setError] = useState<string>();
  useEffect(() => {
    const closed = new AbortController();
    const query = { stdout: 1, stderr: 1, follow: 1, timestamps: 1, details: 1, tail };
    let changed: LogBuffer | undefined;
    let timer: number | undefined;
    const follow = async (): Promise<void> => {
      const buffer = new LogBuffer(tty);
      const take = (bytes: Uint8Array): void => {
        buffer.push(bytes);
        if (buffer.error === undefined) changed = buffer;
      };
      // A silent log gives no sign that it works, except that it stays open.
      timer = setTimeout(() => setError(undefined), retryMs);
      const why = await api[kind]
        .logs(id, query)
        .follow(take, closed.signal)
        .then(() => buffer.error, errorMessage);
      clearTimeout(timer);
      if (closed.signal.aborted) return;
      setError(`The log cannot be read; the console keeps trying.\n${why ?? ""}`);
      timer = setTimeout(() => void follow(), retryMs);
    };
    const drawing = setInterval(() => {
      if (changed !== undefined) setLines(changed.lines());
      changed = undefined;
    }, drawEveryMs);
    void follow();
    return () => {
      closed.abort();
      clearInterval(drawing);
      clearTimeout(timer);
    };
  }, [kind, id, tty, tail]);
  return { lines, error };
}
