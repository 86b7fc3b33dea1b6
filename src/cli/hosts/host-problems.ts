// What keeps a host from becoming a node. All functions are pure, and return the problem with its remedy.
import type { NodeJson } from "../../api/wire/node.ts";
import type { DaemonFacts, SeenHost } from "./examine-hosts.ts";
import type { HostFacts } from "./host-facts.ts";
import { isOlder } from "./versions.ts";

/** The version that hosts get, and the architectures for which there is a package. */
export interface Offer {
  readonly version: string;
  readonly architectures: readonly string[];
}

/** Older ones lack the versions of runc and conmon that the package depends on. */
const oldestSystems: Readonly<Record<string, string>> = { debian: "12", ubuntu: "24.04" };
/** A node refuses a certificate that seems to come from the future. */
const clockSkewMsMax = 120_000;

/** The first problem of a host that is not among the swarm's `nodes`. `hosts` are all that the command names. */
export function newHostProblem(
  host: SeenHost,
  hosts: readonly SeenHost[],
  nodes: readonly NodeJson[],
  offer: Offer,
): string | undefined {
  const { daemon, facts } = host;
  if (daemon === undefined && facts.hasSwarmFiles)
    return 'it has been in a swarm, and its daemon does not answer.\nRun "systemctl start skepd" there, or "apt purge skep", which deletes its volumes.';
  return (
    membershipProblem(daemon) ??
    (needsPackage(host, offer) ? packageProblem(host, offer) : undefined) ??
    nameProblem(host, hosts, nodes) ??
    clockProblem(host, hosts[0] ?? host)
  );
}

export function needsPackage({ daemon }: SeenHost, { version }: Offer): boolean {
  return daemon?.version !== version;
}

/** For a host that is no node of this swarm. */
export function membershipProblem(daemon: DaemonFacts | undefined): string | undefined {
  if (daemon === undefined || daemon.state === "inactive") return undefined;
  if (daemon.state === "pending")
    return 'it is still trying to reach a swarm; "skep info" there names the port.\nOpen that port, or run "skep swarm leave" there.';
  const other = daemon.isManager
    ? " To add hosts to that swarm, name it first, with a new --name."
    : "";
  return `it is a node of another swarm.\nTo move it, run "skep swarm leave --force" there, which ends its tasks.${other}`;
}

/** Why the package cannot be installed. */
export function packageProblem({ facts, daemon }: SeenHost, offer: Offer): string | undefined {
  if (daemon !== undefined && isOlder(offer.version, daemon.version))
    return `it has Skep ${daemon.version}, which is newer than ${offer.version}.\nInstall that version on this machine.`;
  if (!isKnownSystem(facts))
    return `Skep's package is for Debian 12, Ubuntu 24.04 and later, with apt and systemd; this host has ${facts.system.name}.\nInstall such a system, or install Skep ${offer.version} there by npm and start skepd.`;
  if (!offer.architectures.includes(facts.architecture))
    return `there is no package for its architecture ${facts.architecture}, only for ${offer.architectures.join(" and ")}.\nUse another host, or name a file for it with --package.`;
  return undefined;
}

function isKnownSystem({ system, hasAptAndSystemd }: HostFacts): boolean {
  // Debian's testing has no version, and apt decides about systems that are derived from these.
  const isOld = system.version !== "" && isOlder(system.version, oldestSystems[system.id] ?? "");
  return hasAptAndSystemd && !isOld;
}

function nameProblem(
  host: SeenHost,
  hosts: readonly SeenHost[],
  nodes: readonly NodeJson[],
): string | undefined {
  const { hostname } = host.facts;
  const rename = 'Rename it with "hostnamectl set-hostname NAME"';
  const node = nodes.find(({ Description }) => Description.Hostname === hostname);
  if (node !== undefined)
    return `the swarm has a node with its name ${hostname}.\n${rename}. If it replaces that node, run "skep node rm ${node.ID}".`;
  const first = hosts.find(({ facts }) => facts.hostname === hostname) ?? host;
  if (first === host) return undefined;
  return `it has the name ${hostname}, like ${first.name}.\n${rename}, unless you have named one host twice.`;
}

function clockProblem({ facts }: SeenHost, first: SeenHost): string | undefined {
  const skewMs = Math.abs(facts.clockAheadMs - first.facts.clockAheadMs);
  if (skewMs <= clockSkewMsMax) return undefined;
  return `its clock differs from that of ${first.name} by ${Math.round(skewMs / 1000)} s.\nRun "timedatectl set-ntp true" on both.`;
}
