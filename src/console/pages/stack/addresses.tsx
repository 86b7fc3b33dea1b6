import { withAddress } from "../../../api/syntax/port-addresses/address-text.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Status } from "../components/status.tsx";
import { routeHealth } from "../routes/route-health.ts";
import { MetricsLink, SiteLink } from "../routes/route-table.tsx";
import { useCluster } from "../state/live.ts";
import { usePolled } from "../state/use-polled.ts";
import { useProblems } from "../state/use-problems.ts";

interface Props {
  readonly stack: string;
  readonly services: readonly ServiceJson[];
}

/** Where a stack can be reached: its routes and its published ports. */
export function Addresses({ stack, services }: Props) {
  const cluster = useCluster();
  const problems = useProblems();
  const polled = usePolled(api.routes.list, [], 5000);
  const { Routes = [], Proxies = [] } = polled.value ?? {};
  const routes = Routes.filter(({ Stack }) => Stack === stack).map((route) => (
    <li key={`${route.Host}${route.Path} ${route.ServiceID}`}>
      <div class="heading">
        <strong>
          <SiteLink {...route} />
        </strong>
        <Status {...routeHealth(route, Proxies, cluster.services.get(route.ServiceID), problems)} />
      </div>
      <p class="heading hint">
        {route.Port > 0 ? `HTTPS to ${route.ServiceName}:${route.Port}` : "A redirect"}
        <MetricsLink {...route} />
      </p>
      <p class="note">{route.Problem || route.Certificate?.Note}</p>
    </li>
  ));
  const ports = services.flatMap(({ Spec, Endpoint }) =>
    (Endpoint.Ports ?? []).map(({ HostIP, PublishedPort, TargetPort, Protocol, PublishMode }) => (
      <li key={`${Spec.Name} ${HostIP} ${PublishedPort} ${TargetPort} ${Protocol}`}>
        <strong>Port {withAddress(HostIP, `${PublishedPort ?? "*"}`)}</strong>
        {!HostIP && (PublishMode === "host" ? " of its tasks' nodes" : " of every node")}
        <p class="hint">
          {(Protocol ?? "tcp").toUpperCase()} to {Spec.Name}:{TargetPort}
        </p>
      </li>
    )),
  );
  return (
    <>
      <LoadError of={polled} />
      {routes.length + ports.length > 0 && (
        <ul class="addresses" aria-label="Addresses">
          {routes}
          {ports}
        </ul>
      )}
    </>
  );
}
