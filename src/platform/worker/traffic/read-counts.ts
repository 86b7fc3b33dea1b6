import type { TrafficCount } from "../../../gen/skep/TrafficCount.ts";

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
  open: 4,
  attempts: 7,
  unreached: 13,
  broken: 14,
  retried: 15,
  redispatched: 16,
  status: 17,
  weight: 18,
  balanced: 30,
  checkStatus: 36,
  checkCode: 37,
  firstClass: 39,
  class5xx: 43,
  otherClass: 44,
  left: 49,
  cut: 50,
  latency: 60,
};

/** What a backend or one of its servers has counted. */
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
  /** How often the balancer has chosen it, and not a sticky cookie. */
  readonly balanced: number;
  /** A server counts an answer at its head, and a backend at its end. */
  readonly answers: number;
  readonly errors: number;
  /** The connections that the task has ended too early, and those of them that were counted as good answers. */
  readonly broken: number;
  readonly cut: number;
  /** The requests under way, and those whose clients have left. */
  readonly open: number;
  readonly left: number;
  readonly latencyMs: number;
  readonly weight: number;
  /** Such as "no check", "UP 1/2" or "DOWN". */
  readonly status: string;
  /** Such as "L7OK", after "* " while the next check runs, and the HTTP status. */
  readonly checkStatus: string;
  readonly checkCode: number;
}

/** Pure: the answer to `countsCommand`, without the backends of no service. */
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
    let answers = 0;
    for (let column = columns.firstClass; column <= columns.otherClass; column += 1) {
      answers += at(column);
    }
    const [errors, broken] = [at(columns.class5xx), at(columns.broken)];
    const refused = at(columns.retried) + at(columns.redispatched) + at(columns.unreached);
    return {
      name: `${backend}/${server}`,
      backend,
      server,
      serviceId,
      taskId: server === "BACKEND" ? undefined : server.split(":")[0],
      sent: at(columns.attempts) - refused,
      refused,
      balanced: at(columns.balanced),
      answers,
      errors,
      broken,
      // A websocket has worked, however it ends.
      cut: Math.min(at(columns.cut), broken, answers - errors - at(columns.firstClass)),
      open: at(columns.open),
      left: at(columns.left),
      latencyMs: at(columns.latency),
      weight: at(columns.weight),
      status: cells[columns.status] ?? "",
      checkStatus: cells[columns.checkStatus] ?? "",
      checkCode: at(columns.checkCode),
    };
  });
}

/** Pure: the counts of the services and tasks that have had requests. */
export function readCounts(rows: readonly StatisticsRow[]): ProxyCounts {
  const services = new Map<string, TrafficCount>();
  const tasks = new Map<string, TrafficCount>();
  // A backend's own mean would include the time that clients have waited for no server.
  const answered = new Map<string, TrafficCount>();
  for (const { serviceId, taskId, answers, errors, broken, cut, latencyMs } of rows) {
    const count = { id: serviceId, requests: answers, errors, latencyMs };
    add(taskId === undefined ? services : answered, count);
    if (taskId === undefined) continue;
    // For a request without a valid answer the proxy makes one up, which only its backend counts as 5xx.
    add(tasks, {
      id: taskId,
      requests: answers + broken - cut,
      errors: errors + broken,
      latencyMs,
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
