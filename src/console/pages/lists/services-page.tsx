import { withAddress } from "../../../api/syntax/port-addresses/address-text.ts";
import type { TrafficJson, UsageJson } from "../../../api/wire/metrics.ts";
import type { PortJson, ServiceJson } from "../../../api/wire/service.ts";
import { formatMemory } from "../../../base/size.ts";
import { useFilter } from "../components/filter.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { Table } from "../components/table.tsx";
import { none, percent, Tags } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { useCluster } from "../state/live.ts";
import { sortedByName } from "../state/sort.ts";
import { useProblems, useServiceHealth } from "../state/use-problems.ts";
import { type LatestMetrics, useUsage } from "../state/use-usage.ts";
import { type Alarms, alarmsOf } from "./alarms.ts";

export function ServicesPage() {
  const cluster = useCluster();
  const all = [...cluster.services.values()];
  const healthOf = useServiceHealth();
  const measured = useUsage();
  const { field, matches } = useFilter("Filter services");
  const services = all.filter((service) =>
    matches(service.Spec.Name, imageOf(service), healthOf(service).text),
  );
  return (
    <Page title="Services" actions={field}>
      <Problems matches={(problem) => problem.Object === "service" && matches(problem.Text)} />
      {all.length === 0 && <NoServices />}
      {all.length > 0 && services.length === 0 && <Empty>No service matches the filter.</Empty>}
      {services.length > 0 && (
        <div class="card">
          <ServiceTable services={services} measured={measured} />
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
  readonly measured: LatestMetrics;
}

export function ServiceTable({ services, measured }: TableProps) {
  const healthOf = useServiceHealth();
  const problems = useProblems();
  const metricsOf = ({ ID }: ServiceJson) => measured.services.get(ID);
  const alarms = (service: ServiceJson) => alarmsOf(metricsOf(service), problems);
  const usageCell = (format: (usage: UsageJson) => string) => (service: ServiceJson) => {
    const usage = metricsOf(service)?.Usage;
    return usage ? format(usage) : none;
  };
  const trafficCell = (format: (traffic: TrafficJson) => string) => (service: ServiceJson) => {
    const traffic = metricsOf(service)?.Traffic;
    return traffic ? format(traffic) : none;
  };
  const withAlarm =
    (kind: keyof Alarms, text: (service: ServiceJson) => string) => (service: ServiceJson) => {
      const reason = alarms(service)[kind];
      return reason ? (
        <>
          <span class="alarming">{text(service)}</span>
          <p class="hint">{reason}</p>
        </>
      ) : (
        text(service)
      );
    };
  const state = (service: ServiceJson) => {
    const health = healthOf(service);
    // Show a high error rate at once, before it has lasted long enough to be reported as a problem.
    const isFailing = health.tone === "good" && alarms(service).errors;
    return isFailing ? (
      <Status tone="busy" text={`${health.text}, with errors`} />
    ) : (
      <Status {...health} />
    );
  };
  return (
    <>
      <LoadError of={measured} what="The current usage" />
      <Table
        label="Services"
        rows={sortedByName(services, ({ Spec }) => Spec.Name)}
        keyOf={({ ID }) => ID}
        columns={{
          Name: ({ ID, Spec }) => <a href={href("services", ID)}>{Spec.Name}</a>,
          State: state,
          Tasks: tasksText,
          Image: (service) => <code>{imageOf(service)}</code>,
          Ports: ({ Endpoint }) =>
            Endpoint.Ports ? <Tags texts={Endpoint.Ports.map(portText)} /> : none,
          ...(measured.usage.size > 0 && {
            CPU: usageCell(({ CPUs }) => percent(CPUs)),
            Memory: withAlarm(
              "memory",
              usageCell(({ MemoryBytes }) => formatMemory(MemoryBytes)),
            ),
            "Conn./s": usageCell(
              ({ ConnectionsPerSecond }) => ConnectionsPerSecond?.toFixed(1) ?? none,
            ),
          }),
          ...(services.some((service) => metricsOf(service)?.Traffic) && {
            "Req./s": trafficCell(({ RequestsPerSecond }) => RequestsPerSecond.toFixed(1)),
            "5xx": withAlarm(
              "errors",
              trafficCell(({ RequestsPerSecond, ErrorsPerSecond }) =>
                RequestsPerSecond > 0 ? percent(ErrorsPerSecond / RequestsPerSecond) : none,
              ),
            ),
            Latency: withAlarm(
              "latency",
              trafficCell(({ LatencyMs }) =>
                LatencyMs === null ? none : `${Math.round(LatencyMs)} ms`,
              ),
            ),
          }),
        }}
      />
    </>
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
  const published = withAddress(HostIP, `${PublishedPort ?? "any"}`);
  const protocolSuffix = Protocol === "tcp" ? "" : `/${Protocol}`;
  return `${published} → ${TargetPort}${protocolSuffix}`;
}
