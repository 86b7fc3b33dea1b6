import type { RouteOutcomes } from "../../../gen/skep/RouteOutcomes.ts";

/** Failures of clients beyond this limit count only in the total. A client that causes most failures shows up early. */
const defaultClientsMax = 16;

export function noOutcomes(): RouteOutcomes {
  return { good: 0, failed: 0, byClient: {} };
}

/** Adds `more` to `sum` in place, and returns `sum`. */
export function addOutcomes(
  sum: RouteOutcomes,
  more: RouteOutcomes,
  clientsMax = defaultClientsMax,
): RouteOutcomes {
  sum.good += more.good;
  sum.failed += more.failed;
  let freeEntries = clientsMax - Object.keys(sum.byClient).length;
  for (const [client, count] of Object.entries(more.byClient)) {
    const known = Object.hasOwn(sum.byClient, client) ? sum.byClient[client] : undefined;
    if (known !== undefined) {
      sum.byClient[client] = known + count;
    } else if (freeEntries > 0) {
      sum.byClient[client] = count;
      freeEntries -= 1;
    }
  }
  return sum;
}
