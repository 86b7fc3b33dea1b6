import { decodersOf } from "../../fields/field-keys.ts";
import { containerFields } from "../../fields/service-fields.ts";
import {
  anyText,
  anything,
  bytes,
  choice,
  type Decode,
  type Decoded,
  decoder,
  duration,
  fileMode,
  flag,
  integer,
  list,
  mapOf,
  nonEmptyText,
  optionalText,
  record,
  text,
  textOrNumber,
} from "./decode.ts";
import { autoscale } from "./decode-autoscale.ts";
import { deploy, healthcheck } from "./decode-deploy.ts";

const absolutePath: Decode<string> = decoder("an absolute path", (tree, path, problems) => {
  const value = nonEmptyText(tree, path, problems);
  if (value === undefined || value.startsWith("/")) return value;
  problems.error(tree.location, `${path} must be an absolute path, not "${value}"`);
  return undefined;
});

const port = record(
  {
    mode: choice("ingress", "host"),
    source: choice("keep", "hide"),
    target: integer(1, 65_535),
    published: integer(0, 65_535),
    protocol: choice("tcp", "udp", "sctp"),
    name: text,
  },
  {
    host_ip: "published ports listen on all addresses of a node",
    app_protocol: "",
  },
);

const volume = record(
  {
    type: choice("volume", "bind", "tmpfs"),
    source: nonEmptyText,
    target: absolutePath,
    read_only: flag,
    bind: record(
      {
        propagation: choice("shared", "slave", "private", "rshared", "rslave", "rprivate"),
        create_host_path: flag,
      },
      { selinux: "", recursive: "" },
    ),
    volume: record({ nocopy: flag, subpath: text, labels: mapOf(anyText, "") }),
    tmpfs: record({ size: bytes, mode: fileMode }),
  },
  { consistency: "" },
);

const fileReference = record({
  source: nonEmptyText,
  target: optionalText,
  uid: textOrNumber,
  gid: textOrNumber,
  mode: fileMode,
});

const extraHost: Decode<string> = decoder("NAME:IP", (tree, path, problems) => {
  const host = nonEmptyText(tree, path, problems);
  if (host === undefined || /^[^:\s][^:]*: *\S+$/.test(host)) return host;
  problems.error(tree.location, `${path} must be name:ip, not "${host}"`);
  return undefined;
});

const tmpfs: Decode<string> = decoder(
  "a path, which may end in options such as :size=64m,mode=1777",
  (tree, path, problems) => {
    const mount = nonEmptyText(tree, path, problems);
    if (mount === undefined) return undefined;
    const [target = "", options = ""] = mount.split(":");
    const isWrong = options
      .split(",")
      .some(
        (option) =>
          /^(size|mode)=/.test(option) && !/^(size=\d+(\.\d+)?[kmgKMG]?|mode=[0-7]+)$/.test(option),
      );
    if (target.startsWith("/") && !isWrong) return mount;
    problems.error(
      tree.location,
      `${path} must be /path or /path:size=64m,mode=1777, not "${mount}"`,
    );
    return undefined;
  },
);

/** Decodes a ulimit: one number for both limits, or a map with soft and hard. */
const limit: Decode<number | { soft?: number; hard?: number }> = decoder(
  "a number, or a map with soft and hard; -1 is unlimited",
  (tree, path, problems) =>
    tree.kind === "map"
      ? record({ soft: integer(-1), hard: integer(-1) })(tree, path, problems)
      : integer(-1)(tree, path, problems),
);

const notForServices = "services do not support it";
const useLimits = "set deploy.resources instead";

/** Fields of the Compose specification that have no meaning in a swarm, with what to do instead. */
const ignored: Readonly<Record<string, string>> = {
  annotations: "",
  attach: "",
  blkio_config: notForServices,
  cgroup: notForServices,
  cgroup_parent: notForServices,
  cgroupns_mode: notForServices,
  container_name: "tasks are named after their service",
  credential_spec: "",
  device_cgroup_rules: notForServices,
  devices: notForServices,
  develop: "",
  domainname: "include it in hostname",
  expose: "services on the same network can reach all ports of each other",
  external_links: "services on the same network find each other by name",
  gpus: "reserve a generic resource instead",
  ipc: notForServices,
  label_file: "",
  links:
    "services on the same network find each other by name; use networks.NAME.aliases for other names",
  mac_address: notForServices,
  mem_swappiness: notForServices,
  memswap_limit: notForServices,
  network_mode: "use networks; the host network is an external network named host",
  oom_kill_disable: notForServices,
  pid: notForServices,
  platform: "place it with deploy.placement.constraints: node.platform.arch==…",
  privileged: notForServices,
  profiles: "every service of a stack is deployed",
  provider: "",
  pull_policy: "nodes pull missing images",
  runtime: notForServices,
  security_opt: notForServices,
  shm_size: "mount a tmpfs at /dev/shm",
  storage_opt: notForServices,
  use_api_socket: "",
  userns_mode: notForServices,
  uts: notForServices,
  cpu_count: useLimits,
  cpu_percent: useLimits,
  cpu_period: useLimits,
  cpu_rt_period: useLimits,
  cpu_rt_runtime: useLimits,
  scale: "set deploy.replicas instead",
};

/** Fields that are refused, like in Docker, because ignoring them would change what the service does. */
const refused: Readonly<Record<string, string>> = {
  volume_driver: "set the driver of a volume under the top-level volumes",
  volumes_from: "name a volume and mount it in both services",
  cpu_quota: useLimits,
  cpu_shares: useLimits,
  cpuset: useLimits,
  cpus: "set deploy.resources.limits.cpus instead",
  mem_limit: "set deploy.resources.limits.memory instead",
  mem_reservation: "set deploy.resources.reservations.memory instead",
  pids_limit: "set deploy.resources.limits.pids instead",
};

/** Decodes a service in long syntax. */
export const service = record(
  {
    ...decodersOf(containerFields),
    build: anything,
    cap_add: list(nonEmptyText),
    cap_drop: list(nonEmptyText),
    configs: list(fileReference),
    depends_on: mapOf(
      record({
        condition: choice("service_started", "service_healthy", "service_completed_successfully"),
        required: flag,
        restart: flag,
      }),
    ),
    deploy,
    dns: list(optionalText),
    dns_opt: list(nonEmptyText),
    dns_search: list(optionalText),
    env_file: list(record({ path: nonEmptyText, required: flag, format: choice("raw") })),
    environment: mapOf(anyText, null),
    extra_hosts: list(extraHost),
    group_add: list(textOrNumber),
    healthcheck,
    image: nonEmptyText,
    labels: mapOf(anyText, ""),
    logging: record({ driver: optionalText, options: mapOf(anyText, "") }),
    networks: mapOf(
      record(
        { aliases: list(optionalText), driver_opts: mapOf(anyText, "") },
        {
          ipv4_address: "the swarm assigns the addresses",
          ipv6_address: "the swarm assigns the addresses",
          interface_name: "",
          link_local_ips: "",
          mac_address: "",
          gw_priority: "",
          priority: "",
        },
      ),
      null,
    ),
    ports: list(port),
    restart: text,
    secrets: list(fileReference),
    stop_delay: duration,
    stop_drain_period: duration,
    sysctls: mapOf(anyText, ""),
    tmpfs: list(tmpfs),
    ulimits: mapOf(limit),
    volumes: list(volume),
    "x-autoscale": autoscale,
  },
  ignored,
  refused,
);

export type ServiceFields = Decoded<typeof service>;
export type VolumeFields = Decoded<typeof volume>;
export type FileReferenceFields = Decoded<typeof fileReference>;
