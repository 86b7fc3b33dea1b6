import { imageMountAdvice } from "../syntax/image-mounts.ts";
import { applied, each, refused, table, warned } from "./field.ts";

// These tables say whether each key is applied, ignored with a warning, or refused. Values in `except` are accepted
// silently. A "list" or "map" table describes each item of a list, or each value of a map.

const notForServices = warned("services do not support it");
const derivedMac = warned("overlay networks derive it from the address of each task");
const useLimits = "set deploy.resources instead";
const findByName = "services on the same network find each other by name";

export const portKeys = table(
  {
    ...each("name mode host_ip target published protocol source", applied()),
    app_protocol: warned("ports are forwarded whatever their protocol is"),
  },
  "list",
);

export const bindKeys = table({
  ...each("propagation create_host_path recursive", applied()),
  selinux: warned("containers get no SELinux labels"),
});

export const mountKeys = table(
  {
    ...each("type source target read_only", applied()),
    bind: bindKeys,
    volume: table(each("nocopy subpath labels", applied())),
    tmpfs: table(each("size mode", applied())),
    consistency: warned("on Linux, host and container always see the same files"),
    image: refused(imageMountAdvice),
  },
  "list",
);

export const attachmentKeys = table(
  {
    ...each("aliases driver_opts", applied()),
    ...each("ipv4_address ipv6_address", warned("the swarm assigns the addresses")),
    ...each("interface_name link_local_ips gw_priority priority", notForServices),
    mac_address: derivedMac,
  },
  "map",
);

export const dependencyKeys = table(
  {
    ...each("condition required", applied()),
    restart: warned("a service is only updated when it has changed", { except: [false] }),
  },
  "map",
);

export const deviceRequestKeys = table(
  {
    ...each("driver count device_ids", applied()),
    capabilities: applied("a GPU always gets all capabilities in its CDI file"),
    options: warned("a device is configured in its CDI file"),
  },
  "list",
);

export const reservationKeys = table({
  ...each("cpus memory", applied()),
  generic_resources: table(
    {
      discrete_resource_spec: table(each("kind value", applied())),
      named_resource_spec: table(each("kind value", applied())),
    },
    "list",
  ),
  devices: deviceRequestKeys,
});

const updateRows = each(
  "parallelism delay failure_action monitor max_failure_ratio order",
  applied(),
);

export const deployKeys = table({
  ...each("mode endpoint_mode replicas labels x-autoscale", applied()),
  update_config: table({ ...updateRows, "x-canary": applied(), "x-probe": applied() }),
  rollback_config: table(updateRows),
  resources: table({
    limits: table(each("cpus memory pids", applied())),
    reservations: reservationKeys,
  }),
  restart_policy: table(each("condition delay max_attempts window", applied())),
  placement: table({
    ...each("constraints max_replicas_per_node", applied()),
    preferences: table({ spread: applied() }, "list"),
  }),
  job: warned("set deploy.mode to replicated-job or global-job"),
});

const secretKeys = table(
  {
    ...each("source target uid gid mode", applied()),
    env: applied("Skep's own: the secret becomes this environment variable instead of a file"),
  },
  "list",
);

export const buildSecretKeys = table(
  {
    ...each("source target", applied()),
    ...each("uid gid mode", warned("set it in RUN --mount")),
  },
  "list",
);

/** `skep deploy` and `stack deploy --build` read these. Without a build they are all ignored, with one warning. */
export const buildKeys = table({
  context: applied("a folder, not a URL"),
  ...each("dockerfile dockerfile_inline args target labels tags", applied()),
  ...each("no_cache pull network extra_hosts shm_size", applied()),
  platforms: applied("one at most"),
  secrets: buildSecretKeys,
  ...each("cache_from cache_to", warned("builds use only the node's own cache")),
  ...each("provenance sbom", warned("images get no attestations", { except: [false] })),
  ulimits: warned("build steps inherit the daemon's limits"),
  additional_contexts: applied("folders, docker-image:// and service:"),
  ssh: applied(),
  ...each("entitlements privileged", refused("steps get no privileges", { except: [false] })),
  isolation: refused("it is for Windows", { except: ["", "default"] }),
});

const fileKeys = table(each("source target uid gid mode", applied()), "list");

/** The keys of each service in a compose file, in their long syntax. */
export const serviceKeys = table(
  {
    ...each("image entrypoint command environment working_dir user group_add labels", applied()),
    ...each("hostname dns dns_opt dns_search extra_hosts tty stdin_open init", applied()),
    ...each("read_only tmpfs cap_add cap_drop sysctls oom_score_adj", applied()),
    ...each("stop_signal stop_grace_period stop_delay stop_drain_period x-autoscale", applied()),
    routes: applied(),
    "x-access-log": applied(),
    "x-routes": applied("an alias of `routes`, for files that Docker Compose must also accept"),
    restart: applied(
      "`stack deploy` warns if it is `no`, or is combined with deploy.restart_policy",
    ),
    ulimits: applied("each a number, or a map with soft and hard"),
    extends: applied("a name, or a map with service and file"),
    env_file: table(each("path required format", applied()), "list"),
    healthcheck: table(
      each("test disable interval timeout retries start_period start_interval", applied()),
    ),
    logging: table(each("driver options", applied())),
    configs: fileKeys,
    secrets: secretKeys,
    build: buildKeys,
    depends_on: dependencyKeys,
    deploy: deployKeys,
    networks: attachmentKeys,
    ports: portKeys,
    volumes: mountKeys,

    ...each("pid security_opt shm_size", applied()),
    devices: applied(
      "a warning says if no node has `--allow-devices`; source, target and permissions make one device",
    ),
    privileged: applied("a warning says if no node has `--allow-privileged`"),
    gpus: deviceRequestKeys,

    ...each("annotations blkio_config cgroup cgroupns_mode", notForServices),
    ...each("device_cgroup_rules ipc", notForServices),
    mem_swappiness: warned("set the container label io.skep.memory-swappiness instead"),
    memswap_limit: warned("set the container label io.skep.memory-swap instead, in bytes"),
    ...each("runtime userns_mode uts", notForServices),
    mac_address: derivedMac,
    cgroup_parent: warned("the daemon's option of that name applies to all containers"),
    oom_kill_disable: warned("cgroup v2 does not have it; lower oom_score_adj instead"),
    storage_opt: warned("the writable layer has no quota; use a tmpfs with a size"),
    ...each("cpu_count cpu_percent cpu_period cpu_rt_period cpu_rt_runtime", warned(useLimits)),
    ...each("attach develop provider", warned("only docker compose uses it")),
    ...each("pull_policy pull_refresh_after", warned("nodes pull missing images")),
    container_name: warned("tasks are named after their service"),
    credential_spec: warned("it is for Windows"),
    domainname: warned("include it in hostname"),
    expose: warned("services on the same network can reach all ports of each other"),
    external_links: warned(findByName),
    label_file: warned("list the labels under labels"),
    links: warned(`${findByName}; use networks.NAME.aliases for other names`),
    network_mode: warned("use networks; the host network is an external network named host"),
    platform: warned("place it with deploy.placement.constraints: node.platform.arch==…"),
    profiles: warned("every service of a stack is deployed"),
    scale: warned("set deploy.replicas instead"),
    use_api_socket: warned("mount /var/run/docker.sock instead"),

    // Refused rather than ignored, because the service would not behave as its author expects.
    ...each("cpu_quota cpu_shares cpuset", refused(useLimits)),
    ...each("post_start pre_stop", refused("run the command from the entrypoint")),
    cpus: refused("set deploy.resources.limits.cpus instead"),
    isolation: refused("it is for Windows", { except: ["", "default"] }),
    mem_limit: refused("set deploy.resources.limits.memory instead"),
    mem_reservation: refused("set deploy.resources.reservations.memory instead"),
    models: refused("run the model's server as a service"),
    pids_limit: refused("set deploy.resources.limits.pids instead"),
    volume_driver: refused("set the driver of a volume under the top-level volumes"),
    volumes_from: refused("name a volume and mount it in both services"),
  },
  "map",
);
