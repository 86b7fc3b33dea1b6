import { isDeepStrictEqual } from "node:util";
import type { ClusterMetricsJson } from "../../api/wire/metrics.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { pause } from "../../operations/pause.ts";
import { formatUserError, type Session } from "../session.ts";
import { fetchMetrics, queryOf } from "./fetch-metrics.ts";
import { drawScreen, screenSize, takeScreen } from "./full-screen.ts";
import { initialState, nextState } from "./keys.ts";
import { type Content, frameLines, screenLines } from "./screen.ts";
import type { Selection } from "./selection.ts";
import { rowsOf } from "./table.ts";

const refreshMs = 2_000;
/** Longer than a manager waits for a leader, so that its more specific error arrives first. */
const timeoutMs = 8_000;
const removedText = "The chosen service or node was removed. Press Esc to see the others.";

/** Shows the metrics on the whole screen until the user quits. After an error it keeps the last values, and retries. */
export async function showLive(
  session: Session,
  selection: Selection,
  metrics: ClusterMetricsJson,
): Promise<void> {
  let state = initialState(selection);
  let content: Content = { metrics, problem: "" };
  let hasQuit = false;
  /** Aborts the current request and the delay after it. */
  let round = new AbortController();

  const onRedraw = (): void => drawScreen(screenLines(content, state, screenSize()));
  const onQuit = (): void => {
    hasQuit = true;
    round.abort();
  };
  const onKey = (key: string): void => {
    const ids = rowsOf(content.metrics, state).map(({ ID }) => ID);
    const next = nextState(state, key, { ids, pageRows: screenSize().rows - frameLines });
    if (next === "quit") {
      onQuit();
      return;
    }
    if (!isDeepStrictEqual(queryOf(next), queryOf(state))) round.abort();
    state = next;
    onRedraw();
  };
  const refresh = async (): Promise<void> => {
    const timeout = setTimeout(() => {
      content = { ...content, problem: "The daemon does not answer." };
      round.abort();
    }, timeoutMs);
    try {
      const fetched = await fetchMetrics(session.client, state, round.signal);
      if (fetched !== undefined) content = { metrics: fetched, problem: "" };
    } catch (error) {
      const isRemoved = hasStatus(error, 404);
      content = { ...content, problem: isRemoved ? removedText : formatUserError(error) };
    }
    clearTimeout(timeout);
  };

  session.interrupted.addEventListener("abort", onQuit);
  const release = takeScreen({ onKey, onRedraw, onQuit });
  try {
    while (!hasQuit) {
      onRedraw();
      if (!round.signal.aborted) await pause(round.signal, refreshMs);
      round = new AbortController();
      if (!hasQuit) await refresh();
    }
  } finally {
    release();
  }
}
