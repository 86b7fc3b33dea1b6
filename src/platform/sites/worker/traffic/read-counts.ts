import type { TrafficCount } from "../../../../gen/skep/TrafficCount.ts";

/** Lists the statistics of all backends and their enabled servers, and resets the counters. */
export const countsCommand = "show stat -1 6 -1 no-maint;clear counters all";

export interface ProxyCounts {
  readonly services: TrafficCount[];
  readonly tasks: TrafficCount[];
}

/** Column positions in HAProxy's CSV statistics, which are stable across versions (management guide, section 9.1). */
const columns = {
  backend: 0,
  server: 1,
  open: 4,
  attempts: 7,
  connectErrors: 13,
  broken: 14,
  retried: 15,
  redispatched: 16,
  status: 17,
  weight: 18,
  balanced: 30,
  checkStatus: 36,
  checkCode: 37,
  class1xx: 39,
  class5xx: 43,
  otherClass: 44,
  clientAborts: 49,
  serverAborts: 50,
  latency: 60,
};

/** The counters of a backend, or of one of its servers. */
export interface StatisticsRow {
  readonly name: string;
  readonly backend: string;
  readonly server: string;
  readonly serviceId: string;
  /** Undefined for a backend. */
  readonly taskId: string | undefined;
  /** The requests that have reached the task. */
  readonly sent: number;
  /** The connections that could not be opened. */
  readonly refused: number;
  /** How often the server was chosen by load balancing rather than by a sticky cookie. */
  readonly balanced: number;
  /** A server row counts a response when its headers arrive, and a backend row when it is complete. */
  readonly responses: number;
  readonly errors: number;
  /** Connections that the task closed prematurely. */
  readonly broken: number;
  /** The subset of `broken` that was already counted as a successful response. */
  readonly truncated: number;
  /** In-flight requests. */
  readonly open: number;
  readonly clientAborts: number;
  readonly latencyMs: number;
  readonly weight: number;
  /** Such as "no check", "UP 1/2" or "DOWN". */
  readonly status: string;
  /** Such as "L7OK", prefixed with "* " while the next check is running. */
  readonly checkStatus: string;
  /** The HTTP status of the last check. */
  readonly checkCode: number;
}

/** Parses the response to `countsCommand`, skipping backends that do not belong to a service. */
export function readRows(
  csv: string,
  serviceOfBackend: (name: string) => string | undefined,
): StatisticsRow[] {
  return csv.split("\n").flatMap((line) => {
    const cells = line.split(",", columns.latency + 1);
    const [backend = "", server = ""] = [cells[columns.backend], cells[columns.server]];
    const serviceId = serviceOfBackend(backend);
    if (serviceId === undefined) return [];
    const at = (column: number): number => Number(cells[column]) || 0;
    let responses = 0;
    for (let column = columns.class1xx; column <= columns.otherClass; column += 1) {
      responses += at(column);
    }
    const [errors, broken] = [at(columns.class5xx), at(columns.broken)];
    const refused = at(columns.retried) + at(columns.redispatched) + at(columns.connectErrors);
    return {
      name: `${backend}/${server}`,
      backend,
      server,
      serviceId,
      taskId: server === "BACKEND" ? undefined : server.split(":")[0],
      sent: at(columns.attempts) - refused,
      refused,
      balanced: at(columns.balanced),
      responses,
      errors,
      broken,
      // 1xx responses are excluded: a websocket counts as successful however it ends.
      truncated: Math.min(
        at(columns.serverAborts),
        broken,
        responses - errors - at(columns.class1xx),
      ),
      open: at(columns.open),
      clientAborts: at(columns.clientAborts),
      latencyMs: at(columns.latency),
      weight: at(columns.weight),
      status: cells[columns.status] ?? "",
      checkStatus: cells[columns.checkStatus] ?? "",
      checkCode: at(columns.checkCode),
    };
  });
}

/** The counts of the services and tasks that have had requests. */
export function readCounts(rows: readonly StatisticsRow[]): ProxyCounts {
  const services = new Map<string, TrafficCount>();
  const tasks = new Map<string, TrafficCount>();
  // Service latency is averaged over the servers, since the backend's mean includes time spent without a server.
  const serverTotals = new Map<string, TrafficCount>();
  for (const { serviceId, taskId, responses, errors, broken, truncated, latencyMs } of rows) {
    const count = { id: serviceId, requests: responses, errors, latencyMs };
    add(taskId === undefined ? services : serverTotals, count);
    if (taskId === undefined) continue;
    // When a task sends no valid response, HAProxy generates a 5xx that only the backend counts. Add it here too.
    add(tasks, {
      id: taskId,
      requests: responses + broken - truncated,
      errors: errors + broken,
      latencyMs,
    });
  }
  for (const count of services.values())
    count.latencyMs = serverTotals.get(count.id)?.latencyMs ?? 0;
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
