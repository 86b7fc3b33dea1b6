import { withAddress } from "../../../api/syntax/port-addresses/address-text.ts";
import { routesIn, scheduleIn } from "../../../api/syntax/service-labels.ts";
import { isSettled } from "../../../api/wire/reasons.ts";
import { Problems } from "../components/problems.tsx";
import { useServiceHealth } from "../state/use-problems.ts";
import { usePeriod } from "../time/use-range.ts";
import { RollBack } from "./roll-back.tsx";
import "./service.css";
import { useRef } from "preact/hooks";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { Empty, Page } from "../components/page.tsx";
import { Status } from "../components/status.tsx";
import { usePeriodicRerender } from "../components/values.tsx";
import { Logs } from "../logs/logs.tsx";
import { href } from "../navigation/location.ts";
import { stackOf } from "../stacks/stack-list.tsx";
import { useCluster } from "../state/live.ts";
import { TaskTerminal } from "../terminal/task-terminal.tsx";
import { VolumesCard } from "../volumes/volumes-page.tsx";
import { Failures } from "./failures.tsx";
import { ChangeImage, Restart } from "./replace-tasks.tsx";
import { Revisions } from "./revisions.tsx";
import { Autoscaling, ScaleButtons } from "./scaling.tsx";
import { ServiceHistory } from "./service-history.tsx";
import { Settings } from "./settings.tsx";
import { ago, lastStarted, taskRows } from "./task-rows.ts";
import { Tasks } from "./tasks.tsx";
import { UpdateProgress } from "./update.tsx";

/** `path` is a service ID or name, optionally followed by "tasks" or "terminal" and a task ID. */
export function ServicePage({
  path: [ref = "", view, taskId = ""],
}: {
  readonly path: readonly string[];
}) {
  const { services } = useCluster();
  // Remember the name, so that the page can show a removed service's history, or find a recreated one.
  const lastKnownName = useRef<string | undefined>(undefined);
  const name = lastKnownName.current ?? ref;
  const service =
    services.get(ref) ?? [...services.values()].find(({ Spec }) => Spec.Name === name);
  if (service !== undefined) {
    lastKnownName.current = service.Spec.Name;
    return (
      <Service
        key={service.ID}
        service={service}
        taskId={taskId}
        hasTerminal={view === "terminal"}
      />
    );
  }
  return (
    <Page title={lastKnownName.current ?? "Service not found"}>
      <Empty>
        <span role="alert">
          {lastKnownName.current
            ? `The service ${name} was removed.`
            : `There is no service ${name}.`}
        </span>{" "}
        See <a href={href("services")}>all services</a>.
      </Empty>
      <ServiceHistory name={name} />
    </Page>
  );
}

interface Props {
  readonly service: ServiceJson;
  readonly taskId: string;
  readonly hasTerminal: boolean;
}

function Service({ service, taskId, hasTerminal }: Props) {
  const { ID, Spec } = service;
  usePeriodicRerender();
  const period = usePeriod();
  const rows = taskRows(service, useCluster());
  const requestedRow = rows.find(({ task }) => task.ID === taskId);
  const selected = requestedRow && lastStarted(rows, requestedRow);
  const source = { kind: selected ? "tasks" : "services", id: selected?.task.ID ?? ID } as const;
  const titleSuffix = selected ? ` of ${selected.name} (${selected.task.ID.slice(0, 12)})` : "";
  const names = new Map((selected ? [selected] : rows).map(({ task, name }) => [task.ID, name]));
  const taskSpec = selected?.task.Spec ?? Spec.TaskTemplate;
  const volumes = Spec.TaskTemplate.ContainerSpec?.Mounts?.map(({ Source }) => Source) ?? [];
  // The objects whose problems are shown: the service, its volumes and its nodes.
  const related = new Set([ID, ...volumes, ...rows.map((row) => row.task.NodeID)].filter(Boolean));
  const hasUnfinishedUpdate = !isSettled(service);
  const actions = (
    <>
      <ChangeImage service={service} />
      <Restart service={service} />
      {Spec.Mode.Replicated && <ScaleButtons service={service} />}
      {service.PreviousSpec && !service.PreviousSpecFailed && <RollBack service={service} />}
    </>
  );
  return (
    <Page title={Spec.Name} subtitle={<Summary service={service} />} actions={actions}>
      <Problems matches={({ ObjectID }) => related.has(ObjectID)} />
      {taskId !== "" && !selected && <p class="notice">The task {taskId} no longer exists.</p>}
      {hasTerminal && (
        <TaskTerminal
          task={taskId}
          title={`Terminal${titleSuffix}`}
          closeHref={href("services", ID)}
        />
      )}
      {hasUnfinishedUpdate && <UpdateProgress service={service} />}
      {service.Autoscale && <Autoscaling {...service.Autoscale} />}
      <Tasks rows={rows} selected={selected} />
      <Failures service={service} />
      <Revisions service={service} />
      {Spec.TaskTemplate.ContainerSpec?.Mounts && <VolumesCard of="service" name={Spec.Name} />}
      <ServiceHistory
        name={Spec.Name}
        title={`Metrics${titleSuffix}`}
        task={source.kind === "tasks" ? source.id : undefined}
        limits={taskSpec.Resources?.Limits}
      />
      <Logs
        key={source.id}
        title={`Logs${titleSuffix}`}
        source={source}
        taskCount={names.size}
        names={names}
        range={period}
      />
      <Settings task={taskSpec} />
    </Page>
  );
}

function Summary({ service }: Pick<Props, "service">) {
  const { Spec, ServiceStatus, Endpoint, UpdateStatus, JobStatus } = service;
  const { RunningTasks = 0, DesiredTasks = 0, CompletedTasks = 0 } = ServiceStatus ?? {};
  const image = Spec.TaskTemplate.ContainerSpec?.Image;
  const healthOf = useServiceHealth();
  const schedule = scheduleIn(Spec.Labels).cron;
  // The label separates routes with ";". A route's options, which are not shown, follow after ",".
  const routes = routesIn(Spec.Labels)?.match(/[^;]+/g);
  const stack = stackOf(service);
  const ports = Endpoint.Ports?.map(
    (port) =>
      `${withAddress(port.HostIP, `${port.PublishedPort ?? "*"}`)} → ${port.TargetPort}/${port.Protocol}`,
  );
  return (
    <>
      <Status {...healthOf(service)} />
      <span>
        {JobStatus ? `${CompletedTasks} completed` : `${RunningTasks} of ${DesiredTasks} tasks`}
      </span>
      {(Spec.Mode.Global ?? Spec.Mode.GlobalJob) && <span class="tag">global</span>}
      {schedule && <code class="tag">schedule {schedule}</code>}
      <code class="tag" title={image}>
        {image?.replace(/@.*/, "")}
      </code>
      {ports?.map((port) => (
        <code key={port} class="tag">
          {port}
        </code>
      ))}
      {routes?.map((text) => (
        <a key={text} class="tag mono" href={href("routes")}>
          {text.replace(/,.*/, "")}
        </a>
      ))}
      {stack && <a href={href("stacks", stack)}>Stack {stack}</a>}
      {UpdateStatus?.CompletedAt && (
        <span>
          {UpdateStatus.Message} {ago(UpdateStatus.CompletedAt)}
        </span>
      )}
    </>
  );
}
