// A trigger may open an incident although the delivery fails, or its sender dies. If the problem ends before a retry
// succeeds, no open alert leads to the incident's end. So triggers are recorded before they are sent.
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { rootIdOf } from "../detection/conditions.ts";
import { triggeredIds } from "./pagerduty-events.ts";
import { type Message, openAlertsAfter } from "./plan-message.ts";

/** Resolving this many fits into one message. Further ids are not recorded, and their incidents may stay open. */
const idsMax = 30;

/** The ids to record before the message is sent. */
export function unconfirmedBefore(
  ids: readonly string[],
  openAlerts: readonly Problem[],
  message: Message,
): string[] {
  return [...new Set([...ids, ...triggeredIds(openAlerts, message)])].slice(0, idsMax);
}

/** The ids that remain after the message was delivered. */
export function unconfirmedAfter(
  ids: readonly string[],
  openAlerts: readonly Problem[],
  message: Message,
): string[] {
  const open = openAlertsAfter(openAlerts, message).map(rootIdOf);
  const settled = new Set([...open, ...(message.abandonedIds ?? [])]);
  return ids.filter((id) => !settled.has(id));
}

/** The ids whose problems are gone, so that no retry will confirm their incidents. */
export function abandonedAmong(ids: readonly string[], problems: readonly Problem[]): string[] {
  return ids.filter((id) => !problems.some((problem) => rootIdOf(problem) === id));
}
