import type { TrafficCount } from "../../gen/skep/TrafficCount.ts";

/** Lists the backends and their enabled servers, and lets HAProxy count from zero again. */
export const countsCommand = "show stat -1 6 -1 no-maint;clear counters all";

export interface ProxyCounts {
  readonly services: TrafficCount[];
  readonly tasks: TrafficCount[];
}

/** Columns of HAProxy's statistics, whose positions all versions keep (its management guide, section 9.1). */
const columns = {
  backend: 0,
  server: 1,
  broken: 14,
  firstClass: 39,
  class5xx: 43,
  otherClass: 44,
  latency: 60,
};

/** Pure: the answer to `countsCommand`, as counts of the services and tasks that have had requests. */
export function readCounts(
  csv: string,
  serviceOfBackend: (name: string) => string | undefined,
): ProxyCounts {
  const services = new Map<string, TrafficCount>();
  const tasks = new Map<string, TrafficCount>();
  // A backend's own mean would include the time that clients have waited for no server.
  const answered = new Map<string, TrafficCount>();
  for (const line of csv.split("\n")) {
    const cells = line.split(",", columns.latency + 1);
    const id = serviceOfBackend(cells[columns.backend] ?? "");
    if (id === undefined) continue;
    const at = (column: number): number => Number(cells[column]) || 0;
    let requests = 0;
    for (let column = columns.firstClass; column <= columns.otherClass; column += 1) {
      requests += at(column);
    }
    const count = { id, requests, errors: at(columns.class5xx), latencyMs: at(columns.latency) };
    const [server = ""] = cells[columns.server]?.split(":") ?? [];
    if (server === "BACKEND") {
      add(services, count);
      continue;
    }
    add(answered, count);
    // For a request without a valid answer the proxy makes one up, which only its backend counts as 5xx.
    const broken = at(columns.broken);
    add(tasks, {
      ...count,
      id: server,
      requests: requests + broken,
      errors: count.errors + broken,
    });
  }
  for (const count of services.values()) count.latencyMs = answered.get(count.id)?.latencyMs ?? 0;
  return { services: [...services.values()], tasks: [...tasks.values()] };
}

function add(counts: Map<string, TrafficCount>, more: TrafficCount): void {
  if (more.requests === 0) return;
  const { id } = more;
  const before = counts.get(id) ?? { requests: 0, errors: 0, latencyMs: 0 };
  const requests = before.requests + more.requests;
  const latencyMs =
    (before.latencyMs * before.requests + more.latencyMs * more.requests) / requests;
  counts.set(id, { id, requests, errors: before.errors + more.errors, latencyMs });
}
