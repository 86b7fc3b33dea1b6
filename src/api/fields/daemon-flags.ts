/** How a flag's value is read. A `list` flag may be given several times. */
export type FlagKind = "bool" | "string" | "list" | "int";

export interface Flag {
  readonly name: string;
  readonly short?: string;
  readonly kind: FlagKind;
  readonly help: string;
  /** Key in daemon.json where it differs from the flag's name. */
  readonly key?: string;
  /** Another key that means the same. */
  readonly otherKey?: string;
}

/** The flags that skepd applies: those of dockerd, and its own. */
export const flags: readonly Flag[] = [
  {
    name: "host",
    short: "H",
    kind: "list",
    help: "socket of the API: unix:///path, or tcp://ip:port, which needs --tlsverify unless it is on loopback (default unix:///var/run/skep.sock)",
    key: "hosts",
  },
  {
    name: "tlsverify",
    kind: "bool",
    help: "use TLS on TCP sockets, and require client certificates",
  },
  {
    name: "tlscacert",
    kind: "string",
    help: "CA that signs the clients' certificates (default ~/.docker/ca.pem)",
  },
  { name: "tlscert", kind: "string", help: "certificate of the API (default ~/.docker/cert.pem)" },
  { name: "tlskey", kind: "string", help: "key of that certificate (default ~/.docker/key.pem)" },
  {
    name: "access-file",
    kind: "string",
    help: "file with the rights of client certificates and ssh keys",
  },
  {
    name: "audit-log",
    kind: "string",
    help: "file that records changes and refusals (default with --access-file: audit.log in --data-root)",
  },
  {
    name: "data-root",
    kind: "string",
    help: "folder for data that must survive a reboot (default /var/lib/skep)",
  },
  {
    name: "exec-root",
    kind: "string",
    help: "folder for data that does not need to survive a reboot (default /var/run/skep)",
  },
  { name: "pidfile", short: "p", kind: "string", help: "file for the process id" },
  {
    name: "config-file",
    kind: "string",
    help: "JSON file with these options (default /etc/skep/daemon.json)",
  },
  {
    name: "log-level",
    short: "l",
    kind: "string",
    help: "debug, info, warn, error or fatal (default info)",
  },
  { name: "debug", short: "D", kind: "bool", help: "the same as --log-level debug" },
  {
    name: "label",
    kind: "list",
    help: "label key=value of this host, which is engine.labels.KEY in constraints",
    key: "labels",
  },
  {
    name: "insecure-registry",
    kind: "list",
    help: "registry that may have any certificate, or no TLS: host:port, or a subnet in CIDR notation",
    key: "insecure-registries",
  },
  {
    name: "registry-mirror",
    kind: "list",
    help: "URL of a registry that is asked before Docker Hub",
    key: "registry-mirrors",
  },
  { name: "http-proxy", kind: "string", help: "proxy for HTTP (default: $HTTP_PROXY)" },
  { name: "https-proxy", kind: "string", help: "proxy for HTTPS (default: $HTTPS_PROXY)" },
  {
    name: "no-proxy",
    kind: "string",
    help: "hosts, domains and subnets that are reached directly (default: $NO_PROXY)",
  },
  {
    name: "swarm-default-advertise-addr",
    kind: "string",
    help: "address or interface at which other nodes reach this one",
  },
  {
    name: "node-generic-resource",
    kind: "list",
    help: "resource of this node besides CPU and memory: SSD=3, GPU=UUID-1",
    key: "node-generic-resources",
  },
  { name: "log-driver", kind: "string", help: "log driver of containers (default json-file)" },
  { name: "log-opt", kind: "list", help: "default log option key=value", key: "log-opts" },
  {
    name: "build-cache-size",
    kind: "string",
    help: "size above which the oldest build cache is removed (default 10GB)",
  },
  {
    name: "gc-age",
    kind: "string",
    help: "time after which unneeded images of tasks and the build cache are removed; 0 = never (default 72h)",
  },
  {
    name: "gc-min-free",
    kind: "string",
    help: "free space below which unneeded images and the build cache are removed at once; 0 = never (default 20%, at most 10GB)",
  },
  {
    name: "system-reserved-memory",
    kind: "string",
    help: "memory that containers cannot use and tasks cannot reserve; 0 for none (default: containers cannot use the last 256MiB)",
  },
  {
    name: "system-reserved-cpus",
    kind: "string",
    help: "CPUs that tasks cannot reserve, such as 0.5",
  },
  {
    name: "ignore-problem",
    kind: "list",
    help: "host problem that this node should not report: node-load, disk-use or disk-filling",
    key: "ignore-problems",
  },
  {
    name: "docker-socket",
    kind: "string",
    help: "socket of a Docker Engine on this host, for skep adopt (default /var/run/docker.sock)",
  },
  {
    name: "docker-data-root",
    kind: "string",
    help: "data root of that Docker Engine, for warnings about volumes of the same name (default /var/lib/docker)",
  },
  { name: "cgroup-parent", kind: "string", help: "parent cgroup of containers (default /skep)" },
  {
    name: "userns-remap",
    kind: "string",
    help: "run containers with the subordinate ids of USER[:GROUP], or of 'default'",
  },
  {
    name: "allow-privileged",
    kind: "bool",
    help: "run privileged tasks of services on this node",
  },
  {
    name: "allow-devices",
    kind: "bool",
    help: "give tasks of services the devices and GPUs of this node",
  },
  {
    name: "allow-build-cloud-metadata",
    kind: "bool",
    help: "let builds on this node reach the cloud's metadata service",
  },
  {
    name: "cloud-metadata-address",
    kind: "list",
    help: "address of the cloud's metadata service, which tasks and builds cannot reach (default: those of the common clouds)",
    key: "cloud-metadata-addresses",
  },
  {
    name: "cdi-spec-dir",
    kind: "list",
    help: "folder of CDI files, which describe GPUs and other devices (default /etc/cdi and /var/run/cdi)",
    key: "cdi-spec-dirs",
  },
  { name: "dns", kind: "list", help: "name servers of containers (default: the host's)" },
  {
    name: "default-address-pool",
    kind: "list",
    help: "address pool for networks of this node: base=172.80.0.0/16,size=24 (default: Docker's pools)",
    key: "default-address-pools",
  },
  {
    name: "bip",
    kind: "string",
    help: "address and subnet of the network 'bridge', such as 172.30.0.1/16; half of the subnet is used for outbound traffic of tasks",
  },
  {
    name: "ip",
    kind: "string",
    help: "default host address for published ports of containers and services (default: all)",
  },
  {
    name: "icc",
    kind: "bool",
    help: "let containers on the network 'bridge' reach each other (default true)",
  },
  {
    name: "mtu",
    kind: "int",
    help: "MTU of the network 'bridge', and the highest default of other bridges",
  },
  {
    name: "host-gateway-ip",
    kind: "list",
    help: "address that host-gateway resolves to in --add-host and --host (default: that of the bridge)",
    key: "host-gateway-ips",
    otherKey: "host-gateway-ip",
  },
  {
    name: "default-ulimit",
    kind: "list",
    help: "default ulimit of containers and tasks, such as nofile=1024:4096",
    key: "default-ulimits",
  },
  {
    name: "seccomp-profile",
    kind: "string",
    help: "file with the default seccomp profile of containers and tasks, or 'unconfined' (default builtin)",
  },
  {
    name: "no-new-privileges",
    kind: "bool",
    help: "keep containers and tasks from gaining privileges, unless they have no-new-privileges=false",
  },
  {
    name: "wireguard-port",
    kind: "int",
    help: "UDP port of this node for encrypted networks (default 51820)",
  },
  {
    name: "userland-proxy",
    kind: "bool",
    help: "relay IPv6 clients of published ports to IPv4 (default true)",
  },
  { name: "fast-path", kind: "bool", help: "speed up overlay networks with eBPF (default true)" },
  { name: "metrics-addr", kind: "string", help: "host:port for Prometheus metrics" },
  {
    name: "group",
    short: "G",
    kind: "string",
    help: "group that owns the unix socket; its members have as much power as root",
  },
  { name: "validate", kind: "bool", help: "check the configuration and exit" },
];
