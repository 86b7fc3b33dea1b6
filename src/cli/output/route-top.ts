import { recentSeconds } from "../../api/syntax/routes/top-limits.ts";
import type { RequestRowJson, RouteTopJson } from "../../api/wire/route.ts";
import { zonedTime } from "../../client/text/local-time.ts";
import { formatTable } from "../../client/text/table.ts";

const columns = {
  REQUESTS: (row) => row.Requests,
  LIMITED: (row) => row.Limited,
  REFUSED: (row) => row.Refused,
  "4XX": (row) => row.ClientErrors,
  "5XX": (row) => row.Errors,
  "NO ANSWER": (row) => row.Unanswered,
  MEAN: (row) => msText(row.MeanMs),
  MAX: (row) => msText(row.MaxMs),
} satisfies Record<string, (row: RequestRowJson) => number | string>;

/** Only this many of the busiest routes are listed. */
const routesMax = 20;
/** One long path would make every row of its list wrap. */
const nameLengthMax = 64;

/** The output of `skep route top`. Empty lists are left out. */
export function routeTopText(top: RouteTopJson, nowMs: number): string {
  const busiest = new Set(top.BusiestClients.map(({ Name }) => Name));
  const refused = top.RefusedClients.filter(({ Name }) => !busiest.has(Name));
  return [
    routesTable(top),
    summary(top, nowMs),
    ...list("BUSIEST CLIENTS", top.BusiestClients, "LIMITED", "REFUSED", "4XX", "5XX"),
    ...list("OTHER REFUSED CLIENTS", refused, "LIMITED", "REFUSED"),
    ...list("BUSIEST PATHS", top.BusiestPaths, "MEAN", "LIMITED", "REFUSED"),
    ...list("SLOWEST PATHS", top.SlowestPaths, "MEAN", "MAX", "NO ANSWER"),
    ...list("FAILING PATHS", top.FailingPaths, "5XX", "NO ANSWER", "4XX"),
  ].join("\n\n");
}

function routesTable({ Routes }: RouteTopJson): string {
  const rows = Routes.toSorted(
    (a, b) => (b.Traffic?.RequestsPerSecond ?? -1) - (a.Traffic?.RequestsPerSecond ?? -1),
  ).map(({ Route, ServiceName, Traffic }) => [
    Route,
    ServiceName,
    Traffic?.RequestsPerSecond.toFixed(1) ?? "-",
    ...[Traffic?.P50Ms, Traffic?.P95Ms, Traffic?.P99Ms].map(msText),
  ]);
  const omitted = rows.splice(routesMax).length;
  const table = formatTable(["ROUTE", "SERVICE", "REQ/S NOW", "P50", "P95", "P99"], rows);
  return omitted > 0 ? `${table}\nand ${omitted} more` : table;
}

function summary(top: RouteTopJson, nowMs: number): string {
  const { Total, Seconds, EndSeconds = 0, IsSampled } = top;
  const [start, end] = [Seconds, EndSeconds].map((age) => zonedTime(nowMs - 1_000 * age));
  const since = EndSeconds > 0 ? `from ${start} until ${end}` : `since ${start}`;
  if (Total.Requests === 0) return `No request ${since}.`;
  const parts = `${Total.Errors} with 5xx, ${Total.Unanswered} without an answer, ${Total.Limited} limited, ${Total.Refused} refused`;
  const note = IsSampled
    ? "\nThe traffic was heavy, so the counts are estimates from a sample."
    : "";
  const coarse =
    Seconds > recentSeconds
      ? "\nThe range is widened to whole periods of 10 minutes. Clients are known only for the last hour."
      : "";
  return `${Total.Requests} request${Total.Requests === 1 ? "" : "s"} ${since}: ${parts}.${note}${coarse}`;
}

function list(
  title: string,
  rows: readonly RequestRowJson[],
  ...extraColumns: (keyof typeof columns)[]
): string[] {
  const shown = ["REQUESTS" as const, ...extraColumns];
  const cells = rows.map((row) => [
    shortened(row.Name),
    ...shown.map((column) => `${columns[column](row)}`),
  ]);
  return rows.length === 0 ? [] : [formatTable([title, ...shown], cells)];
}

function shortened(name: string): string {
  if (name.length <= nameLengthMax) return name;
  return `${name.slice(0, nameLengthMax / 2)}…${name.slice(1 - nameLengthMax / 2)}`;
}

function msText(ms: number | null | undefined): string {
  if (typeof ms !== "number") return "-";
  return ms < 10_000 ? `${ms}ms` : `${Math.round(ms / 1_000)}s`;
}
