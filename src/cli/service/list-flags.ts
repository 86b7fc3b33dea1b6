import type { CamelCase } from "./field-flags.ts";

/**
 * A list-valued service setting. `service create` has `--NOUN` for it, and `service update` has `--NOUN-add` and
 * `--NOUN-rm`.
 */
interface ListFlag {
  readonly short?: string;
  readonly add: readonly [value: string, help: string];
  readonly remove: readonly [value: string, removed: string];
}

const lists = {
  config: {
    add: ["config", "config to mount: NAME or source=NAME,target=/path,uid=,gid=,mode="],
    remove: ["config", "config"],
  },
  constraint: {
    add: ["expression", "placement constraint, such as node.role==worker or node.labels.zone!=a"],
    remove: ["expression", "placement constraint"],
  },
  "container-label": {
    add: ["key=value", "label of the containers"],
    remove: ["key", "label of the containers"],
  },
  device: {
    add: ["device", "device of a node that allows it: /HOST[:/CONTAINER][:rwm], or a CDI name"],
    remove: ["device", "device, by its path in the container or its CDI name"],
  },
  dns: { add: ["ip", "DNS server"], remove: ["ip", "DNS server"] },
  "dns-option": { add: ["option", "option of the DNS resolver"], remove: ["option", "DNS option"] },
  "dns-search": { add: ["domain", "DNS search domain"], remove: ["domain", "DNS search domain"] },
  env: {
    short: "e",
    add: ["NAME=value", "environment variable; NAME alone takes the client's value"],
    remove: ["NAME", "environment variable"],
  },
  "generic-resource": {
    add: ["KIND=n", "generic resource to reserve on the node"],
    remove: ["KIND", "generic resource"],
  },
  group: { add: ["group", "supplementary group"], remove: ["group", "supplementary group"] },
  host: {
    add: ["name:ip", "additional line in /etc/hosts"],
    remove: ["name", "hostname from /etc/hosts"],
  },
  label: {
    short: "l",
    add: ["key=value", "label of the service"],
    remove: ["key", "label of the service"],
  },
  mount: {
    add: ["mount", "mount, such as type=volume,source=data,target=/data"],
    remove: ["target", "mount"],
  },
  network: {
    add: ["network", "network to join: NAME or name=NAME,alias=OTHER"],
    remove: ["network", "network"],
  },
  "placement-pref": {
    add: ["preference", "placement preference, as spread=node.labels.KEY"],
    remove: ["preference", "placement preference"],
  },
  publish: {
    short: "p",
    add: [
      "port",
      "port to publish: [127.0.0.1:]8080:80 or published=8080,target=80[,host_ip=10.0.0.0/24][,mode=host][,source=keep]",
    ],
    remove: ["target-port", "published port"],
  },
  route: {
    add: [
      "route",
      "host name to serve by HTTPS: HOST[/PATH]:PORT[,sticky][,protocol=grpc][,http=serve][,login=SECRET][,allow=SUBNET][,deny=SUBNET][,rate=100/m][,compress]",
    ],
    remove: ["host[/path]", "route"],
  },
  secret: {
    add: [
      "secret",
      "secret as a file, NAME or source=NAME,target=FILE,uid=,gid=,mode=, or as a variable, source=NAME,env=VARIABLE",
    ],
    remove: ["secret", "secret"],
  },
  "security-opt": {
    add: ["option", "security option, such as no-new-privileges, seccomp=FILE or apparmor=PROFILE"],
    remove: ["name", "security option"],
  },
  sysctl: {
    add: ["key=value", "kernel parameter of the containers"],
    remove: ["key", "kernel parameter"],
  },
  ulimit: {
    add: ["name=soft:hard", "resource limit of the processes (ulimit)"],
    remove: ["name", "resource limit"],
  },
} satisfies Record<string, ListFlag>;

/** The parsed flags for lists. */
export type ListFlags = {
  [Noun in keyof typeof lists as `${CamelCase<Noun>}${"" | "Add" | "Rm"}`]?: string[];
};

/** A flag with its help text. "list" marks a repeatable flag. */
export type FlagRow = readonly [usage: string, help: string, list?: "list"];

/** The flags of `service create` for lists. */
export function createListFlags(): FlagRow[] {
  return Object.entries<ListFlag>(lists).map(([noun, { short, add }]) => [
    `${short === undefined ? "" : `-${short}, `}--${noun} <${add[0]}>`,
    add[1],
    "list",
  ]);
}

/** The flags of `service update` for lists. */
export function updateListFlags(): FlagRow[] {
  return Object.entries<ListFlag>(lists).flatMap(([noun, { add, remove }]): FlagRow[] => [
    [`--${noun}-add <${add[0]}>`, add[1], "list"],
    [`--${noun}-rm <${remove[0]}>`, `remove this ${remove[1]}`, "list"],
  ]);
}
