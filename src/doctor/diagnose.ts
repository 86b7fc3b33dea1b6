import { diskFaults } from "../api/syntax/disk-faults.ts";
import type { Shortage } from "../gen/skep/Shortage.ts";
import { workerImagePort } from "../model/defaults.ts";
import type { NeighbourTable } from "../network/kernel/neighbour-limits.ts";
import type { HostProblemData, HostReportData } from "../rest/backend/host-report.ts";
import { metadataNotes } from "./cloud-metadata.ts";
import { type Ipv6OnlyHost, ipv6OnlyNote, ipv6OnlyProblems } from "./ipv6-only.ts";
import { neighbourProblems } from "./neighbour-problems.ts";
import { hostPrograms } from "./programs.ts";

type Problem = Omit<HostProblemData, "check">;

/** A program that the daemon runs. `version` is undefined when it is not installed, and "" when it is not known. */
export interface ProgramInfo {
  readonly name: string;
  readonly version: string | undefined;
}

/** A kernel feature whose probe failed. */
export interface KernelFault {
  readonly feature: string;
  readonly error: string;
}

/** The inputs of `diagnose`. */
export interface HostState {
  readonly kernelFaults: readonly KernelFault[];
  readonly programs: readonly ProgramInfo[];
  /** net.ipv4.ip_forward */
  readonly isForwarding: boolean;
  /** Absent on a host that is not IPv6-only. */
  readonly ipv6Only?: Ipv6OnlyHost | undefined;
  readonly neighbourTables?: readonly NeighbourTable[];
  /** Traffic that Skep needs but the host's firewall blocks. */
  readonly firewallProblems: readonly Problem[];
  /** Why this node cannot use its encrypted networks. */
  readonly tunnelProblem?: Problem | undefined;
  /** The services that reach the cloud's metadata service without a label. Only a manager knows them. */
  readonly metadataServices?: readonly string[];
  /** Why this node's proxy cannot serve its routes. */
  readonly proxyProblems?: readonly Problem[] | undefined;
  /** Problems caused by a change of the host's address. */
  readonly addressProblems?: readonly Problem[];
  /** Clocks that keep this node from the managers. */
  readonly clockProblems?: readonly Problem[];
  /** Default ports of a cluster that other programs use, such as "2377/tcp". */
  readonly heldPorts: readonly string[];
  /** The port on which this worker serves images; 0 or absent on other nodes. */
  readonly imagePort?: number;
  readonly shortages: readonly Shortage[];
  readonly nowMs: number;
  /** The validity period of the node's certificate; undefined while it is in no swarm. */
  readonly certificate: { readonly fromMs: number; readonly toMs: number } | undefined;
  /** The cgroup controllers that containers cannot have. */
  readonly lackingControllers: readonly string[];
  /** Why the default AppArmor profile is not loaded on a host that has AppArmor. */
  readonly apparmorFault?: string | undefined;
  /** A sentence for each CDI file that cannot be used. */
  readonly cdiFaults?: readonly string[];
  /** Routes to other managers whose path MTU is smaller than the MTU of this node's link. */
  readonly narrowPaths: readonly NarrowPath[];
  /** A message for each security-relevant option that has no effect. */
  readonly unappliedOptions?: readonly string[];
}

export interface NarrowPath {
  readonly to: string;
  readonly link: string;
  readonly linkMtu: number;
  readonly pathMtu: number;
}

const controllersNeeded: Readonly<Record<string, string>> = {
  memory: "Memory limits of containers have no effect.",
  cpu: "CPU limits of containers have no effect.",
  pids: "Containers may start any number of processes.",
};
const heldPortRemedies: Readonly<Record<string, string>> = {
  "2377/tcp": "skep swarm init --listen-addr 0.0.0.0:2378",
  "4789/udp": "skep swarm init --data-path-port 4790",
};
const diskRemedy =
  'find what fills the disk with "skep system df -v" and remove it, or run "skep system prune"';
const faultyDiskRemedy =
  'drain the node with "skep node drain --wait NODE" while skepd still runs; then read "dmesg", and repair or replace the disk';
const shortageRemedies: Readonly<Record<string, string>> = {
  disk: diskRemedy,
  inodes: diskRemedy,
  ...Object.fromEntries(diskFaults.map((fault) => [fault, faultyDiskRemedy])),
  memory: 'find the service with "skep top", then: skep service update --limit-memory SIZE SERVICE',
  pids: 'find the container with "docker stats", then: skep service update --limit-pids N SERVICE',
};

const checks: Readonly<Record<string, (host: HostState) => readonly Problem[]>> = {
  // The probes need resources themselves, so their failure on an exhausted node says nothing about the kernel.
  kernel: ({ kernelFaults, shortages }) => {
    if (shortages.some(({ isUsedUp }) => isUsedUp)) return [];
    return kernelFaults.map(({ feature, error }) => ({
      problem: `the kernel does not support ${feature}: ${error}`,
      effect: "Networks or containers that need it do not start.",
      remedy:
        "boot a kernel of version 5.6 or later that supports it, such as Debian's linux-image-amd64",
    }));
  },
  programs: ({ programs }) =>
    programs.filter((program) => !isOptional(program)).flatMap(programProblem),
  forwarding: ({ isForwarding }) =>
    isForwarding
      ? []
      : [
          {
            problem: "this host forwards no packets (net.ipv4.ip_forward is 0)",
            effect:
              "Containers reach nothing outside this host, and published ports do not answer.",
            // 2 also means "on", and shows that Skep enabled it (decision 0027).
            remedy: "sysctl -w net.ipv4.ip_forward=2",
          },
        ],
  firewall: ({ firewallProblems }) => firewallProblems,
  encryption: ({ tunnelProblem }) => (tunnelProblem === undefined ? [] : [tunnelProblem]),
  routes: ({ proxyProblems = [] }) => proxyProblems,
  addresses: ({ addressProblems = [], ipv6Only }) => [
    ...addressProblems,
    ...ipv6OnlyProblems(ipv6Only),
  ],
  ports: ({ heldPorts, imagePort = 0 }) => [
    ...imagePortProblems(imagePort),
    ...heldPorts.map((port) => ({
      problem: `port ${port} is held by another program`,
      effect: "This node cannot create a swarm with the default ports.",
      remedy: heldPortRemedies[port] ?? "start skepd with another --wireguard-port",
    })),
  ],
  neighbours: ({ neighbourTables = [] }) => neighbourTables.flatMap(neighbourProblems),
  disk: ({ shortages }) => shortageProblems(shortages, "disk", "inodes", ...diskFaults),
  memory: ({ shortages }) => shortageProblems(shortages, "memory"),
  pids: ({ shortages }) => shortageProblems(shortages, "pids"),
  clock: ({ certificate, nowMs, clockProblems = [] }) =>
    clockProblems.length > 0 ||
    certificate === undefined ||
    (nowMs >= certificate.fromMs && nowMs <= certificate.toMs)
      ? clockProblems
      : [
          {
            problem: `by this host's clock (${timeText(nowMs)}) its certificate is not valid: that is valid from ${timeText(certificate.fromMs)} to ${timeText(certificate.toMs)}`,
            effect: "Other nodes refuse to talk to this one.",
            remedy: "timedatectl set-ntp true",
          },
        ],
  cgroups: ({ lackingControllers }) =>
    Object.entries(controllersNeeded)
      .filter(([name]) => lackingControllers.includes(name))
      .map(([name, effect]) => ({
        problem: `the kernel's cgroup controller "${name}" is off`,
        effect,
        remedy: `add cgroup_enable=${name} to GRUB_CMDLINE_LINUX in /etc/default/grub, then: update-grub && reboot (on a Raspberry Pi, add it to /boot/firmware/cmdline.txt and reboot)`,
      })),
  apparmor: ({ apparmorFault }) => apparmorProblems(apparmorFault),
  devices: ({ cdiFaults = [] }) =>
    cdiFaults.map((problem) => ({
      problem,
      effect: "Containers cannot have its devices.",
      remedy: "correct or remove the file",
    })),
  options: ({ unappliedOptions = [] }) =>
    unappliedOptions.map((problem) => ({
      problem,
      effect: "This host may be less protected than its configuration says.",
      remedy: "correct or remove the option, then: skepd --validate && systemctl restart skepd",
    })),
  mtu: ({ narrowPaths }) =>
    narrowPaths.map(({ to, link, linkMtu, pathMtu }) => ({
      problem: `the route to ${to} carries packets of up to ${pathMtu} bytes, but ${link} sends up to ${linkMtu}`,
      effect: "Large packets between containers on different nodes are slow or lost.",
      remedy: `ip link set ${link} mtu ${pathMtu}`,
    })),
};

/** The problems of a host, with their effects and remedies. */
export function diagnose(host: HostState): HostReportData {
  return {
    checks: Object.keys(checks),
    problems: Object.entries(checks).flatMap(([check, examine]) =>
      examine(host).map((problem) => ({ check, ...problem })),
    ),
    notes: [
      ...host.programs
        .filter(isOptional)
        .flatMap(programProblem)
        .map((note) => ({ check: "programs", ...note })),
      ...(host.ipv6Only ? [{ check: "addresses", ...ipv6OnlyNote }] : []),
      ...metadataNotes(host.metadataServices).map((note) => ({ check: "firewall", ...note })),
    ],
  };
}

/** A problem as a warning of `docker info`. */
export function warningText({ problem, effect, remedy }: Problem): string {
  return `WARNING: ${problem}. ${effect} To fix it: ${remedy}`;
}

/** A shortage with its effect and remedy. */
export function pressureProblem({ resource, isUsedUp, message }: Shortage): Problem {
  const effect = isUsedUp
    ? "Containers fail to start here, and tasks go to other nodes if they can."
    : "Tasks go to other nodes if they can.";
  return { problem: message, effect, remedy: shortageRemedies[resource] ?? "" };
}

function shortageProblems(shortages: readonly Shortage[], ...resources: string[]): Problem[] {
  return shortages.filter(({ resource }) => resources.includes(resource)).map(pressureProblem);
}

/** The problem of a host on which the default AppArmor profile cannot be loaded. */
export function apparmorProblems(fault: string | undefined): Problem[] {
  if (fault === undefined) return [];
  const problem = `the default AppArmor profile cannot be loaded: ${fault}`;
  const remedy = "apt-get install apparmor && systemctl restart skepd";
  return [{ problem, effect: "Containers run without it.", remedy }];
}

function isOptional({ name }: ProgramInfo): boolean {
  return hostPrograms.some((program) => program.name === name && program.isOptional);
}

function programProblem({ name, version }: ProgramInfo): readonly Problem[] {
  const needed = hostPrograms.find((program) => program.name === name);
  if (needed === undefined) return [];
  const { versionMin = "", effect } = needed;
  const remedy = `apt-get install ${needed.package}`;
  if (version === undefined) {
    return [{ problem: `the program ${name} is not installed`, effect, remedy }];
  }
  if (version === "" || version.localeCompare(versionMin, "en", { numeric: true }) >= 0) return [];
  return [{ problem: `${name} ${version} is older than ${versionMin}`, effect, remedy }];
}

function imagePortProblems(port: number): readonly Problem[] {
  if (port === 0 || port === workerImagePort) return [];
  return [
    {
      problem: `port ${workerImagePort}/tcp was held by another program, so this worker serves images on ${port}/tcp`,
      effect: "That port changes with each start, and a firewall may keep other nodes from it.",
      remedy: "stop that program, then: systemctl restart skepd",
    },
  ];
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().slice(0, 16).replace("T", " ");
}
