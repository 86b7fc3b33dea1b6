import { backoffMs } from "../../base/async/backoff.ts";
import { type Clock, sleep } from "../../base/clock.ts";

const polls = { initialMs: 50, maxMs: 500 };

/** Asks the leader for the nodes' answers to an order until it has all. It gives up on a silent node, so this ends. */
export async function untilComplete<Answers extends { readonly isComplete: boolean }>(
  ask: () => Promise<Answers>,
  clock: Clock,
  signal: AbortSignal,
): Promise<Answers> {
  for (let tries = 1; ; tries += 1) {
    const answers = await ask();
    if (answers.isComplete) return answers;
    await sleep(clock, backoffMs(polls, tries), signal);
  }
}
