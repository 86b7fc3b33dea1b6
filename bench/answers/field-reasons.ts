import type { FieldDifference } from "./compare-fields.ts";

interface FieldReason {
  readonly path: RegExp;
  /** Limits the reason to some values. */
  readonly fits?: (difference: FieldDifference) => boolean;
  readonly fields: string;
  readonly inSkep: string;
}

/** The known differences of answers. The first matching entry applies, and every difference needs one. */
export const fieldReasons: readonly FieldReason[] = [
  {
    path: /\.(\w+Path|SandboxKey|SandboxID)$|\.GraphDriver\.Data\./,
    fields: "paths on the host, `GraphDriver.Data`",
    inSkep: "Skep has its own folders, and names neither layers nor a stopped container's sandbox",
  },
  {
    path: /HostConfig\.(Masked|Readonly)Paths\./,
    fields: "`MaskedPaths`, `ReadonlyPaths`",
    inSkep: "shown only if they were given; the defaults apply all the same",
  },
  {
    path: /^inside .*\.masks$/,
    fits: ({ theirs, ours }) => ours?.replace("/proc/interrupts rw\n", "") === theirs,
    fields: "`/proc/interrupts` in a container",
    inSkep: "is masked",
  },
  {
    path: /\.CgroupnsMode$/,
    fields: "`CgroupnsMode`",
    inSkep: "`private` also on cgroup v1",
  },
  {
    path: /\.Mounts\.volume \S+\.Mode$/,
    fields: "`Mode` of a mount",
    inSkep: "always empty; read `RW`",
  },
  {
    path: /\.(Aliases|DNSNames)\./,
    fields: "`Aliases`, `DNSNames`",
    inSkep: "`Aliases` has only those that were given; `DNSNames` adds the container's name and ID",
  },
  {
    path: /NetworkSettings\.(Gateway|IPAddress|IPPrefixLen|MacAddress)$/,
    fields: "`NetworkSettings.IPAddress` and the like",
    inSkep: "those of the first network; Docker fills them only for the network `bridge`",
  },
  {
    path: /task container.*\.(NetworkMode|EndpointID)$/,
    fields: "`NetworkMode` and `EndpointID` of a task's container",
    inSkep: "its first network instead of `default`, and empty",
  },
  {
    path: /task container.*(Ports\.(80\/tcp\.1|tcp 80 on IPv6)\.|PortBindings.*HostIp$)/,
    fields: "ports of a task's container",
    inSkep: "one entry with `0.0.0.0`, and no second one with `::`",
  },
  {
    path: /^listed task container\.0\.Image$/,
    fields: "`Image` in the list of containers",
    inSkep: "stays the name when the tag has moved; `ImageID` says what runs",
  },
  {
    path: /\.(percpu_usage\.\d+|max_usage)$|\.blkio_stats\./,
    fields: "`stats`",
    inSkep: "no `percpu_usage` or `max_usage`; block I/O is one sum for all disks",
  },
  {
    path: /\.Engine\.(EngineVersion$|Plugins\.)/,
    fields: "a node's version and plugins",
    inSkep: "Skep's own; `macvlan` and `ipvlan` work, but are not listed",
  },
  {
    path: /Description\.Hostname$|vxlanid_list$/,
    fields: "hostname, VXLAN ID",
    inSkep: "differ between test hosts; a task's copy of its network has no VXLAN ID",
  },
  {
    path: /\.Isolation$/,
    fields: "`Isolation`",
    inSkep: "empty instead of `default`",
  },
  {
    path: /^events with image=probe(:1)?$/,
    fits: ({ theirs, ours }) => ours?.replace(", image load", "") === theirs,
    fields: "the event `load`",
    inSkep: "has the image's name, so filters by that name show it",
  },
  {
    path: /^events with label=/,
    fits: ({ theirs, ours }) => ours?.replace(", container destroy", "") === theirs,
    fields: "events of an update",
    inSkep:
      "a successor's [trial](../internals/task-model.md#updates) adds a `create` and a `destroy`",
  },
  {
    path: /\.(ContainerConfig|DefaultAddrPool|DataPathFrom|memory_stats\.stats)\.|\.(EnableIPv4|Gateway|Runtime|RestartPolicy\.Name|HOSTNAME|StopTimeout|execDuration)$/,
    fits: ({ theirs }) => theirs === undefined,
    fields: "further fields",
    inSkep:
      "Skep fills in some that Docker 20.10 leaves out, such as gateways and a task's `StopTimeout`",
  },
];
