// What keeps a host from becoming a node. All functions are pure, and return the problem with its remedy.

import { sshLabel } from "../../api/syntax/ssh-label.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import type { DaemonFacts, SeenHost } from "./examine-hosts.ts";
import type { HostFacts } from "./host-facts.ts";
import { isRebooting } from "./marks.ts";
import { nameOf } from "./upgrade-order.ts";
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

const lockedText = 'it is a locked manager.\nRun "skep swarm unlock" there.';

/** The first problem of a host that is not among the swarm's `nodes`. `hosts` are all that the command names. */
export function newHostProblem(
  host: SeenHost,
  hosts: readonly SeenHost[],
  nodes: readonly NodeJson[],
  offer: Offer,
): string | undefined {
  const { daemon, facts } = host;
  if (daemon === undefined && facts.hasSwarmFiles)
    return 'it has been in a swarm, and its daemon does not answer.\nRun "systemctl start skepd" there, or see why in "journalctl -u skepd".';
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
  if (daemon.state === "locked") return lockedText;
  if (daemon.state === "error") return errorProblem(daemon);
  if (daemon.isEmptySwarm)
    return 'it is a node of another swarm.\nThat has no other node and no container. If it was founded by mistake, "skep swarm leave" on that host says how to end it.';
  const other = daemon.isManager
    ? " To add hosts to that swarm, name it first, with a new --name."
    : "";
  return `it is a node of another swarm.\nCheck the address and the context. To move it, first run "skep node retire" in that swarm.${other}`;
}

/** What the daemon says if its node is in the state "error". */
export function errorProblem(daemon: DaemonFacts | undefined): string | undefined {
  if (daemon?.state !== "error") return undefined;
  const why = daemon.error
    ? `Its daemon says: ${daemon.error}`
    : '"skep info" there says why, and what to do.';
  return `it is a node that does not work in its swarm.\n${why}`;
}

/** Why the daemon at the address of `node` cannot be taken for it. */
export function strangerProblem(
  daemon: DaemonFacts | undefined,
  node: NodeJson,
): string | undefined {
  if (daemon === undefined)
    return 'its daemon does not answer.\nRun "systemctl start skepd" there, or see why in "journalctl -u skepd".';
  if (daemon.nodeId === node.ID) return undefined;
  if (daemon.state === "inactive")
    return 'it is in no swarm.\nIf it was installed anew, "skep node add" puts it in its former place.';
  // A locked daemon does not say who it is, but a manager is expected to be locked after its reboot.
  if (daemon.nodeId === "")
    return daemon.state === "locked" && isRebooting(node) ? undefined : membershipProblem(daemon);
  const name = nameOf(node);
  return `this address now belongs to another swarm or node, which is left alone.\nCorrect it with "skep node update --label-add ${sshLabel}=ssh://USER@HOST ${name}", or if that host is gone, run "skep node retire ${name}".`;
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
    return `the swarm has a node with its name ${hostname}.\n${rename}. If it replaces that node, ${node.Status.State === "down" ? "add --replace" : `first run "skep node retire ${node.ID}"`}.`;
  const before = nodes.find(
    ({ Status }) =>
      Status.State === "down" && host.facts.addresses.some(({ ip }) => ip === Status.Addr),
  );
  if (before !== undefined)
    return `it has the address of the node ${nameOf(before)}, which is down, but the name ${hostname}.\nTo take that node's place, run "hostnamectl set-hostname ${nameOf(before)}" there. Otherwise first run "skep node retire ${before.ID}".`;
  const first = hosts.find(({ facts }) => facts.hostname === hostname) ?? host;
  if (first === host) return undefined;
  return `it has the name ${hostname}, like ${first.name}.\n${rename}, unless you have named one host twice.`;
}

function clockProblem({ facts }: SeenHost, first: SeenHost): string | undefined {
  const skewMs = Math.abs(facts.clockAheadMs - first.facts.clockAheadMs);
  if (skewMs <= clockSkewMsMax) return undefined;
  return `its clock differs from that of ${first.name} by ${Math.round(skewMs / 1000)} s.\nRun "timedatectl set-ntp true" on both.`;
}
