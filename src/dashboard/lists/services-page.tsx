import { withAddress } from "../../api/syntax/port-addresses/address-text.ts";
import type { TrafficJson, UsageJson } from "../../api/wire/metrics.ts";
import type { PortJson, ServiceJson } from "../../api/wire/service.ts";
import { formatMemory } from "../../base/size.ts";
import { useFilter } from "../components/filter.tsx";
import { Empty, Page } from "../components/page.tsx";
import { Status } from "../components/status.tsx";
import { Table } from "../components/table.tsx";
import { none, percent, Tags } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { serviceHealth } from "../state/health.ts";
import { useCluster } from "../state/live.ts";
import { sortedByName } from "../state/sort.ts";
import { type TrafficById, type UsageById, useUsage } from "../state/use-usage.ts";

export function ServicesPage() {
  const cluster = useCluster();
  const all = [...cluster.services.values()];
  const { usage, traffic } = useUsage();
  const { field, matches } = useFilter("Filter services");
  const services = all.filter((each) =>
    matches(each.Spec.Name, imageOf(each), serviceHealth(each, cluster.tasks).text),
  );
  return (
    <Page title="Services" actions={field}>
      {all.length === 0 && <NoServices />}
      {all.length > 0 && services.length === 0 && <Empty>No service matches the filter.</Empty>}
      {services.length > 0 && (
        <div class="card">
          <ServiceTable services={services} usage={usage} traffic={traffic} />
        </div>
      )}
    </Page>
  );
}

export function NoServices() {
  return (
    <Empty>
      There are no services yet. <a href={href("stacks")}>Deploy a stack</a>, or run{" "}
      <code>skep service create --name web -p 8080:80 nginx</code>.
    </Empty>
  );
}

interface TableProps {
  readonly services: readonly ServiceJson[];
  readonly usage: UsageById;
  readonly traffic: TrafficById;
}

export function ServiceTable({ services, usage, traffic }: TableProps) {
  const { tasks } = useCluster();
  const measured = (format: (used: UsageJson) => string) => (service: ServiceJson) => {
    const used = usage.get(service.ID);
    return used ? format(used) : none;
  };
  const routed = (format: (seen: TrafficJson) => string) => (service: ServiceJson) => {
    const seen = traffic.get(service.ID);
    return seen ? format(seen) : none;
  };
  return (
    <Table
      label="Services"
      rows={sortedByName(services, ({ Spec }) => Spec.Name)}
      keyOf={({ ID }) => ID}
      columns={{
        Name: ({ ID, Spec }) => <a href={href("services", ID)}>{Spec.Name}</a>,
        State: (service) => <Status {...serviceHealth(service, tasks)} />,
        Tasks: tasksText,
        Image: (service) => <code>{imageOf(service)}</code>,
        Ports: ({ Endpoint }) =>
          Endpoint.Ports ? <Tags texts={Endpoint.Ports.map(portText)} /> : none,
        ...(usage.size > 0 && {
          CPU: measured(({ CPUs }) => percent(CPUs)),
          Memory: measured(({ MemoryBytes }) => formatMemory(MemoryBytes)),
          "Conn./s": measured(
            ({ ConnectionsPerSecond }) => ConnectionsPerSecond?.toFixed(1) ?? none,
          ),
        }),
        ...(services.some(({ ID }) => traffic.has(ID)) && {
          "Req./s": routed(({ RequestsPerSecond }) => RequestsPerSecond.toFixed(1)),
          "5xx": routed(({ RequestsPerSecond, ErrorsPerSecond }) =>
            RequestsPerSecond > 0 ? percent(ErrorsPerSecond / RequestsPerSecond) : none,
          ),
          Latency: routed(({ LatencyMs }) =>
            LatencyMs === null ? none : `${Math.round(LatencyMs)} ms`,
          ),
        }),
      }}
    />
  );
}

function tasksText({ Spec, ServiceStatus, JobStatus }: ServiceJson): string {
  const { RunningTasks = 0, DesiredTasks = 0, CompletedTasks = 0 } = ServiceStatus ?? {};
  if (JobStatus !== undefined) return `${RunningTasks} running, ${CompletedTasks} completed`;
  return `${RunningTasks}/${DesiredTasks}${Spec.Mode.Global ? " global" : ""}`;
}

function imageOf({ Spec }: ServiceJson): string | undefined {
  return Spec.TaskTemplate.ContainerSpec?.Image?.replace(/@sha256:.*/, "");
}

function portText({ PublishedPort, TargetPort, Protocol = "tcp", HostIP }: PortJson): string {
  return `${withAddress(HostIP, `${PublishedPort ?? "any"}`)} → ${TargetPort}${Protocol === "tcp" ? "" : `/${Protocol}`}`;
}
