import type { Visit } from "../../../../gen/skep/Visit.ts";
import type { ClientErrors, ClientStats } from "../../../sites/manager/traffic/task-traffic.ts";

/** The oldest entries are evicted above these limits. */
const failedMax = 400;
const servedMax = 50;

/** The recent HTTP clients of one task: their failed requests, and the number of successful responses per client. */
export class TaskClients implements ClientStats {
  readonly failed: ClientErrors[] = [];
  readonly served = new Map<string, number>();

  /** Records a client's responses, which were successful if `failedRequest` is "". Impossible values are ignored. */
  add({ client, failedRequest: request, answers: responseCount }: Visit, at: number): void {
    const isPlausible = responseCount > 0 && responseCount < 2 ** 32 && client.length <= 32;
    const isShortAscii = /^[ -~]{0,80}$/.test(request);
    if (!isPlausible || !isShortAscii) return;
    if (request !== "") {
      this.failed.push({ at, client, request, errors: responseCount });
      if (this.failed.length > failedMax) this.failed.shift();
      return;
    }
    const before = this.served.get(client) ?? 0;
    // Reinsert the client, so that the map stays in LRU order.
    this.served.delete(client);
    this.served.set(client, before + responseCount);
    const [oldest = ""] = this.served.keys();
    if (this.served.size > servedMax) this.served.delete(oldest);
  }
}
