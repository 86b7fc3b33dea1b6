import { isServerFailure } from "../wire.ts";

/**
 * What one server has done with one query: its response, or
 * - "pending": it has not been asked yet, or its timeout is running;
 * - "down": its timeout is running, but it fails its health check;
 * - "overdue": its timeout has ended, although a response may still come;
 * - "unreachable": the network has reported an error.
 */
export type Outcome = Buffer | "pending" | "down" | "overdue" | "unreachable";

/**
 * Chooses the response that a client would get by asking the servers one after the other. `outcomes` are in the order
 * of the servers.
 */
export function chooseResponse(outcomes: readonly Outcome[]): Buffer | "wait" | "none" {
  let skipsServer = false;
  let failure: Buffer | undefined;
  for (const outcome of outcomes) {
    if (outcome === "pending") return "wait";
    if (outcome === "down") skipsServer = true;
    if (typeof outcome === "string") continue;
    if (isServerFailure(outcome)) failure = outcome;
    else return outcome;
  }
  if (skipsServer) return "wait";
  return failure ?? (outcomes.includes("overdue") ? "wait" : "none");
}
