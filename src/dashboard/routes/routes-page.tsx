import type { ProxyJson, RouteJson } from "../../api/wire/route.ts";
import { api } from "../api/daemon.ts";
import { useFilter } from "../components/filter.tsx";
import { Card, Empty, Page } from "../components/page.tsx";
import { ReadProblem } from "../components/read-problem.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, Table } from "../components/table.tsx";
import { none, Tags, timeText } from "../components/values.tsx";
import { href } from "../shell/location.ts";
import { useCluster } from "../state/live.ts";
import { sortedByName } from "../state/sort.ts";
import { usePolled } from "../state/use-polled.ts";
import { certificateHealth, routeHealth } from "./route-health.ts";

/** What `skep route ls` shows. */
export function RoutesPage() {
  const polled = usePolled(api.routes.list, []);
  const { Routes = [], Proxies = [], Warnings = [] } = polled.value ?? {};
  const { services } = useCluster();
  const healthOf = (route: RouteJson) => routeHealth(route, Proxies, services.get(route.ServiceID));
  const filter = useFilter("Filter routes");
  const matching = Routes.filter((route) =>
    filter.matches(route.Host + route.Path, route.ServiceName, healthOf(route).text),
  );
  const { rows, more } = useFirstRows(matching, 100);
  const columns: Columns<RouteJson> = {
    Route: ({ Host, Path }) =>
      Host.startsWith("*") ? (
        Host + Path
      ) : (
        <a href={`https://${Host}${Path}`} target="_blank" rel="noreferrer">
          {Host + Path}
        </a>
      ),
    State: (route) => (
      <>
        <Status {...healthOf(route)} />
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
    Options: ({ Options }) => <Tags texts={Options} />,
  };
  return (
    <Page
      title="Routes"
      subtitle="A route leads the visitors of a host name to a service, by HTTPS."
      actions={filter.field}
    >
      <ReadProblem of={polled} />
      {Routes.length > 0 &&
        Warnings.map((warning) => (
          <p key={warning} class="notice busy">
            {warning}
          </p>
        ))}
      {rows.length > 0 && (
        <div class="card">
          <Table
            label="Routes"
            rows={rows}
            keyOf={({ Host, Path, ServiceID }) => `${Host}${Path} ${ServiceID}`}
            columns={columns}
          />
          {more}
        </div>
      )}
      {Routes.length > 0 && rows.length === 0 && <Empty>No route matches the filter.</Empty>}
      {polled.value && Routes.length === 0 && (
        <Empty>
          There are no routes yet. A service gets one by <code>routes:</code> in its compose file,
          or by <code>--route shop.example.com:80</code>.
        </Empty>
      )}
      {Routes.length > 0 && Proxies.length > 0 && <ProxyNodes proxies={Proxies} />}
    </Page>
  );
}

function ProxyNodes({ proxies }: { readonly proxies: readonly ProxyJson[] }) {
  const sorted = sortedByName(proxies, ({ Hostname }) => Hostname);
  // A list that is cut must not hide the failures.
  sorted.sort((a, b) => b.Problems.length - a.Problems.length);
  const { rows, more } = useFirstRows(sorted, 12);
  const state = ({ Ports, Problems }: ProxyJson) => (
    <>
      {Ports.length === 0 ? (
        <Status tone="bad" text="not serving" />
      ) : (
        <Status tone={Problems.length > 0 ? "busy" : "good"} text="serving" />
      )}
      {Problems.map((problem) => (
        <p key={problem} class="note">
          {problem}
        </p>
      ))}
    </>
  );
  return (
    <Card title="Nodes that take visitors">
      <Table
        label="Nodes that take visitors"
        rows={rows}
        keyOf={({ NodeID }) => NodeID}
        columns={{
          Node: ({ NodeID, Hostname }) => <a href={href("nodes", NodeID)}>{Hostname}</a>,
          State: state,
          Ports: ({ Ports }) => Ports.join(", ") || none,
        }}
      />
      {more}
    </Card>
  );
}
