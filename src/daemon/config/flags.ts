/** How a flag's value is read. A `list` flag may be given several times. */
export type FlagKind = "bool" | "string" | "list" | "int";

export interface Flag {
  readonly name: string;
  readonly short?: string;
  readonly kind: FlagKind;
  readonly help: string;
  /** Key in daemon.json where it differs from the flag's name. */
  readonly key?: string;
}

/** The flags of dockerd 28 that skepd supports. */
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
  { name: "log-format", kind: "string", help: "text or json; skepd always writes json" },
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
    help: "size above which the build cache is emptied (default 10GB)",
  },
  {
    name: "gc-age",
    kind: "string",
    help: "time after which unneeded images of tasks and the build cache are removed; 0 = never (default 72h)",
  },
  {
    name: "gc-min-free",
    kind: "string",
    help: "free space below which they are removed at once; 0 = never (default 20%, at most 10GB)",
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
    help: "subnet of the bridge through which containers reach the outside (default 172.18.0.0/16, unless the host has a route there)",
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

/** Keys in daemon.json that differ from the flag's name. */
const ignoredKeys: Readonly<Record<string, string>> = {
  "storage-opt": "storage-opts",
  "exec-opt": "exec-opts",
  "add-runtime": "runtimes",
  "default-ulimit": "default-ulimits",
  "dns-opt": "dns-opts",
  "authorization-plugin": "authorization-plugins",
  "default-network-opt": "default-network-opts",
};

/** Flags of dockerd that are accepted with a warning but have no effect. */
export const ignoredFlags: readonly Flag[] = (
  [
    ["storage-driver", "string"],
    ["storage-opt", "list"],
    ["containerd", "string"],
    ["containerd-namespace", "string"],
    ["containerd-plugins-namespace", "string"],
    ["userland-proxy-path", "string"],
    ["iptables", "bool"],
    ["ip6tables", "bool"],
    ["ip-forward", "bool"],
    ["ip-masq", "bool"],
    ["ip", "string"],
    ["bridge", "string"],
    ["exec-opt", "list"],
    ["live-restore", "bool"],
    ["add-runtime", "list"],
    ["default-runtime", "string"],
    ["init", "bool"],
    ["init-path", "string"],
    ["selinux-enabled", "bool"],
    ["seccomp-profile", "string"],
    ["experimental", "bool"],
    ["ipv6", "bool"],
    ["fixed-cidr", "string"],
    ["fixed-cidr-v6", "string"],
    ["icc", "bool"],
    ["mtu", "int"],
    ["oom-score-adjust", "int"],
    ["max-concurrent-downloads", "int"],
    ["max-concurrent-uploads", "int"],
    ["max-download-attempts", "int"],
    ["default-ulimit", "list"],
    ["default-shm-size", "string"],
    ["default-ipc-mode", "string"],
    ["default-cgroupns-mode", "string"],
    ["default-gateway", "string"],
    ["default-network-opt", "list"],
    ["network-control-plane-mtu", "int"],
    ["no-new-privileges", "bool"],
    ["raw-logs", "bool"],
    ["allow-nondistributable-artifacts", "list"],
    ["authorization-plugin", "list"],
    ["cluster-store", "string"],
    ["api-cors-header", "string"],
    ["dns-opt", "list"],
    ["dns-search", "list"],
    ["tls", "bool"],
    ["rootless", "bool"],
    ["shutdown-timeout", "int"],
    ["cpu-rt-period", "int"],
    ["cpu-rt-runtime", "int"],
    ["firewall-backend", "string"],
  ] as const
).map(([name, kind]) => ({
  name,
  kind,
  help: "accepted for compatibility, has no effect",
  key: ignoredKeys[name] ?? name,
}));
