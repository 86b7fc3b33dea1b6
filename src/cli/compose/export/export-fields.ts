import type {
  ContainerSpecJson,
  ResourcesJson,
  ServiceModeJson,
  ServiceSpecJson,
  UpdateConfigJson,
} from "../../../rest/wire/service.ts";
import { isSameReference } from "../../input/image-names.ts";
import { imageLabel } from "../names.ts";
import { compact, durationText, ownLabels, sizeText, unless } from "./export-values.ts";

/** The image as the compose file named it, unless `service update` has set another one since. */
export function imageOf({ Labels, TaskTemplate }: ServiceSpecJson): string {
  const image = TaskTemplate.ContainerSpec?.Image ?? "";
  const named = Labels[imageLabel] ?? image;
  return isSameReference(named, image.replace(/@.*/, "")) ? named : image;
}

/** The compose fields for the settings of a container that refer to no other object. */
export function containerFields(container: ContainerSpecJson): object {
  const { Healthcheck = {}, DNSConfig = {}, Env = [], Ulimits = [] } = container;
  const variables = Env.map((text) => {
    const [name, ...value] = text.split("=");
    return [name, value.length === 0 ? null : value.join("=")];
  });
  return {
    entrypoint: container.Command,
    command: container.Args,
    environment: Object.fromEntries(variables),
    labels: ownLabels(container.Labels),
    hostname: container.Hostname,
    working_dir: container.Dir,
    user: container.User,
    group_add: container.Groups,
    init: container.Init,
    tty: container.TTY,
    stdin_open: container.OpenStdin,
    read_only: container.ReadOnly,
    isolation: container.Isolation,
    stop_signal: container.StopSignal,
    stop_grace_period: durationText(container.StopGracePeriod),
    oom_score_adj: container.OomScoreAdj,
    cap_add: container.CapabilityAdd,
    cap_drop: container.CapabilityDrop,
    sysctls: container.Sysctls,
    ulimits: Object.fromEntries(
      Ulimits.map(({ Name, Soft, Hard }) => [Name, { soft: Soft, hard: Hard }]),
    ),
    extra_hosts: container.Hosts?.flatMap((line) => {
      const [ip, ...names] = line.split(/\s+/);
      return names.map((name) => `${name}:${ip}`);
    }),
    dns: DNSConfig.Nameservers,
    dns_search: DNSConfig.Search,
    dns_opt: DNSConfig.Options,
    healthcheck: compact({
      test: Healthcheck.Test,
      interval: durationText(Healthcheck.Interval),
      timeout: durationText(Healthcheck.Timeout),
      retries: Healthcheck.Retries,
      start_period: durationText(Healthcheck.StartPeriod),
      start_interval: durationText(Healthcheck.StartInterval),
    }),
  };
}

export function portsOf({ EndpointSpec }: ServiceSpecJson): unknown[] | undefined {
  return EndpointSpec?.Ports?.map((port) =>
    compact({
      name: port.Name,
      published: port.PublishedPort,
      target: port.TargetPort,
      protocol: unless("tcp", port.Protocol),
      mode: unless("ingress", port.PublishMode),
    }),
  );
}

/** The `deploy` section of a service. */
export function deployFields(spec: ServiceSpecJson): object | undefined {
  const { Resources = {}, RestartPolicy = {}, Placement = {} } = spec.TaskTemplate;
  return compact({
    ...modeFields(spec.Mode),
    endpoint_mode: unless("vip", spec.EndpointSpec?.Mode),
    labels: ownLabels(spec.Labels),
    resources: compact({
      limits: resourceFields(Resources.Limits),
      reservations: resourceFields(Resources.Reservations),
    }),
    placement: compact({
      constraints: Placement.Constraints,
      preferences: Placement.Preferences?.map(({ Spread }) => ({
        spread: Spread?.SpreadDescriptor,
      })),
      max_replicas_per_node: Placement.MaxReplicas,
    }),
    restart_policy: compact({
      condition: RestartPolicy.Condition,
      delay: durationText(RestartPolicy.Delay),
      max_attempts: unless(0, RestartPolicy.MaxAttempts),
      window: durationText(RestartPolicy.Window),
    }),
    update_config: spec.UpdateConfig && updateFields(spec.UpdateConfig, "stop-first"),
    rollback_config: spec.RollbackConfig && updateFields(spec.RollbackConfig),
  });
}

function modeFields({ Replicated, ReplicatedJob, GlobalJob }: ServiceModeJson): object {
  if (Replicated) return { replicas: Replicated.Replicas };
  if (ReplicatedJob) return { mode: "replicated-job", replicas: ReplicatedJob.TotalCompletions };
  return { mode: GlobalJob ? "global-job" : "global" };
}

function updateFields(config: UpdateConfigJson, defaultOrder?: string): object | undefined {
  return compact({
    parallelism: config.Parallelism,
    delay: durationText(config.Delay),
    monitor: durationText(config.Monitor),
    failure_action: unless("pause", config.FailureAction),
    max_failure_ratio: unless(0, config.MaxFailureRatio),
    order: unless(defaultOrder, config.Order),
  });
}

function resourceFields({
  NanoCPUs,
  MemoryBytes,
  Pids,
  GenericResources,
}: ResourcesJson = {}): object | undefined {
  return compact({
    cpus: NanoCPUs && String(NanoCPUs / 1e9),
    memory: sizeText(MemoryBytes),
    pids: Pids,
    generic_resources: GenericResources?.map(
      ({ NamedResourceSpec: named, DiscreteResourceSpec: count }) =>
        named
          ? { named_resource_spec: { kind: named.Kind, value: named.Value } }
          : { discrete_resource_spec: { kind: count?.Kind, value: count?.Value } },
    ),
  });
}
