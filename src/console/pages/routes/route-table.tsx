import type { ProxyJson, RouteJson } from "../../../api/wire/route.ts";
import { useFirstRows } from "../components/show-more.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, TableCard } from "../components/table.tsx";
import { none, Tags, timeText } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { useCluster } from "../state/live.ts";
import { useProblems } from "../state/use-problems.ts";
import { certificateHealth, routeHealth } from "./route-health.ts";

interface Props {
  readonly routes: readonly RouteJson[];
  readonly proxies: readonly ProxyJson[];
}

export function RouteTable({ routes, proxies }: Props) {
  const { services } = useCluster();
  const problems = useProblems();
  const { rows, more } = useFirstRows(routes, 100);
  const columns: Columns<RouteJson> = {
    Route: SiteLink,
    State: (route) => (
      <>
        <Status {...routeHealth(route, proxies, services.get(route.ServiceID), problems)} />
        {route.Problem && <p class="note">{route.Problem}</p>}
      </>
    ),
    Service: ({ ServiceID, ServiceName, Port }) => (
      <>
        <a href={href("services", ServiceID)}>{ServiceName}</a>
        {Port > 0 && <span class="muted">:{Port}</span>}
      </>
    ),
    Tasks: ({ ServingTasks }) => ServingTasks,
    Certificate: ({ Certificate }) => (
      <>
        <Status {...certificateHealth(Certificate)} />
        {Certificate?.Note && <p class="note">{Certificate.Note}</p>}
      </>
    ),
    Expires: ({ Certificate }) => (Certificate ? timeText(Certificate.ExpiresAt) : none),
    Options: ({ Options, Inherited }) => (
      <>
        <Tags texts={Options} />
        {Inherited && <p class="note">{Inherited}</p>}
      </>
    ),
    Traffic: MetricsLink,
  };
  return (
    <TableCard
      label="Routes"
      rows={rows}
      keyOf={({ Host, Path, ServiceID }) => `${Host}${Path} ${ServiceID}`}
      columns={columns}
      more={more}
    />
  );
}

/** A route's name, linked to the live site unless it is a wildcard. */
export function SiteLink({ Host, Path }: RouteJson) {
  if (Host.startsWith("*")) return Host + Path;
  return (
    <a href={`https://${Host}${Path}`} target="_blank" rel="noreferrer">
      {Host + Path}
    </a>
  );
}

export function MetricsLink({ Host, Path }: RouteJson) {
  return (
    <a href={href("routes", Host + Path)} aria-label={`Metrics of ${Host}${Path}`}>
      Metrics
    </a>
  );
}
