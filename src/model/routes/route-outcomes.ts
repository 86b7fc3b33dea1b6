import type { RouteOutcomes } from "../../gen/skep/RouteOutcomes.ts";

/** The failures of further clients count only in the total. A client that causes most of them is among the first. */
const usualClientsMax = 16;

export function noOutcomes(): RouteOutcomes {
  return { good: 0, failed: 0, byClient: {} };
}

/** Adds `more` to `sum`, and returns that. */
export function addOutcomes(
  sum: RouteOutcomes,
  more: RouteOutcomes,
  clientsMax = usualClientsMax,
): RouteOutcomes {
  sum.good += more.good;
  sum.failed += more.failed;
  let room = clientsMax - Object.keys(sum.byClient).length;
  for (const [client, count] of Object.entries(more.byClient)) {
    const known = Object.hasOwn(sum.byClient, client) ? sum.byClient[client] : undefined;
    if (known === undefined) room -= 1;
    if (known !== undefined || room >= 0) sum.byClient[client] = (known ?? 0) + count;
  }
  return sum;
}
