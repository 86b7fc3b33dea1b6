import type { ProxyJson, RouteJson } from "../../../api/wire/route.ts";
import { api } from "../api/daemon.ts";
import { useFilter } from "../components/filter.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Card, Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { Status } from "../components/status.tsx";
import { Table } from "../components/table.tsx";
import { none } from "../components/values.tsx";
import { Charts, useMarks } from "../metrics/charts.tsx";
import { panels } from "../metrics/panels.ts";
import { href } from "../navigation/location.ts";
import { useCluster } from "../state/live.ts";
import { sortedByName } from "../state/sort.ts";
import { usePolled } from "../state/use-polled.ts";
import { useProblems } from "../state/use-problems.ts";
import { RangeBar } from "../time/range-bar.tsx";
import { concernsRoutes, routeHealth } from "./route-health.ts";
import { RouteTable } from "./route-table.tsx";

/** What `skep route ls` shows. */
export function RoutesPage() {
  const polled = usePolled(api.routes.list, []);
  const { Routes = [], Proxies = [], Warnings = [] } = polled.value ?? {};
  const { services } = useCluster();
  const problems = useProblems();
  const healthOf = (route: RouteJson) =>
    routeHealth(route, Proxies, services.get(route.ServiceID), problems);
  const filter = useFilter("Filter routes");
  const matching = Routes.filter((route) =>
    filter.matches(route.Host + route.Path, route.ServiceName, healthOf(route).text),
  );
  return (
    <Page
      title="Routes"
      subtitle="A route leads the visitors of a host name to a service, by HTTPS."
      actions={filter.field}
    >
      <Problems matches={(problem) => concernsRoutes(problem, matching)} />
      <LoadError of={polled} />
      {Routes.length > 0 &&
        Warnings.map((warning) => (
          <p key={warning} class="notice busy">
            {warning}
          </p>
        ))}
      {matching.length > 0 && <RouteTable routes={matching} proxies={Proxies} />}
      {Routes.length > 0 && matching.length === 0 && <Empty>No route matches the filter.</Empty>}
      {polled.value && Routes.length === 0 && (
        <Empty>
          There are no routes yet. A service gets one by <code>x-routes:</code> in its compose file,
          or by <code>--route shop.example.com:80</code>.
        </Empty>
      )}
      {Routes.length > 0 && <Traffic />}
      {Routes.length > 0 && Proxies.length > 0 && <ProxyNodes proxies={Proxies} />}
    </Page>
  );
}

function Traffic() {
  return (
    <>
      <RangeBar />
      <Charts source={{ kind: "route" }} panels={panels.routes} marks={useMarks({})} />
    </>
  );
}

function ProxyNodes({ proxies }: { readonly proxies: readonly ProxyJson[] }) {
  const sorted = sortedByName(proxies, ({ Hostname }) => Hostname);
  // Sort failing proxies first, so that truncating the list does not hide them.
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
