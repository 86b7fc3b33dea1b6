import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Charts, useMarks } from "../metrics/charts.tsx";
import { panels } from "../metrics/panels.ts";
import { href } from "../navigation/location.ts";
import { usePolled } from "../state/use-polled.ts";
import { RangeBar } from "../time/range-bar.tsx";
import { concernsRoutes } from "./route-health.ts";
import { RouteTable } from "./route-table.tsx";

/** The page of one route, named by host and path. Metrics remain available after the route is removed. */
export function RoutePage({ name }: { readonly name: string }) {
  const polled = usePolled(api.routes.list, []);
  const { Routes = [], Proxies = [] } = polled.value ?? {};
  const routes = Routes.filter(({ Host, Path }) => Host + Path === name);
  // Several services may claim the route. The claim without a problem is the one in force.
  const service = routes.find(({ Problem }) => Problem === "")?.ServiceName;
  const marks = useMarks(service === undefined ? {} : { service });
  return (
    <Page title={name} subtitle={<a href={href("routes")}>All routes</a>}>
      <Problems matches={(problem) => concernsRoutes(problem, routes)} />
      <LoadError of={polled} />
      {polled.value && routes.length === 0 && <Empty>No service has this route now.</Empty>}
      {routes.length > 0 && <RouteTable routes={routes} proxies={Proxies} />}
      <RangeBar />
      <Charts source={{ kind: "route", name }} panels={panels.route} marks={marks} />
    </Page>
  );
}
