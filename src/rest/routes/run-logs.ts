import { type Clock, sleep } from "../../base/clock.ts";

const pollMs = 250;
/** After a change, an output that never pauses is cut after so many polls. */
const drainPollsMax = 20;

/**
 * Yields the lines of an endless log until `hasChanged` is true or fails. It then waits for a pause in the output,
 * because a reader cannot resume between lines that share a timestamp.
 */
export async function* untilChanged<Line>(
  read: (signal: AbortSignal) => AsyncIterable<Line>,
  hasChanged: () => Promise<boolean>,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<Line> {
  const done = new AbortController();
  const ended = AbortSignal.any([signal, done.signal]);
  let [linesRead, isWriting] = [0, false];
  const watch = async (): Promise<void> => {
    do await sleep(clock, pollMs, ended);
    while (!(await hasChanged()));
    for (let polls = 0, before = -1; isWriting || (before < linesRead && polls < drainPollsMax);) {
      [polls, before] = [polls + 1, linesRead];
      await sleep(clock, pollMs, ended);
    }
  };
  const stop = () => done.abort();
  watch().then(stop, stop);
  try {
    for await (const line of read(ended)) {
      [linesRead, isWriting] = [linesRead + 1, true];
      yield line;
      isWriting = false;
    }
  } catch (error) {
    if (!done.signal.aborted) throw error;
  } finally {
    stop();
  }
}
