// Checks whether a host can become a node. Each check is pure, and returns a message with a remedy, or undefined.

import { sshLabel } from "../../api/syntax/ssh-label.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { isOlder } from "../../base/version-skew.ts";
import type { DaemonState, ObservedHost } from "./examine-hosts.ts";
import type { RemoteHostInfo } from "./host-info.ts";
import { isRebooting } from "./progress-labels.ts";
import { nodeDisplayName } from "./upgrade-order.ts";
import { skewProblem } from "./versions.ts";

/** The Skep version to install, and the architectures that it has packages for. */
export interface TargetBuild {
  readonly version: string;
  readonly architectures: readonly string[];
}

/** Minimum OS versions. Older releases lack the required runc and conmon. */
const oldestSystems: Readonly<Record<string, string>> = { debian: "12", ubuntu: "24.04" };
/** With more skew, nodes reject certificates as not yet valid. */
const clockSkewMsMax = 120_000;

const lockedText = 'it is a locked manager.\nRun "skep swarm unlock" there.';

/** The first problem of a host that is not among the swarm's `nodes`. `hosts` are all that the command names. */
export function newHostProblem(
  host: ObservedHost,
  hosts: readonly ObservedHost[],
  nodes: readonly NodeJson[],
  target: TargetBuild,
): string | undefined {
  const { daemon, info } = host;
  if (daemon === undefined && info.hasSwarmFiles)
    return 'it has been in a swarm, and its daemon does not answer.\nRun "systemctl start skepd" there, or see why in "journalctl -u skepd".';
  return (
    membershipProblem(daemon) ??
    (needsPackage(host, target) ? packageProblem(host, target) : undefined) ??
    nameProblem(host, hosts, nodes) ??
    clockProblem(host, hosts[0] ?? host)
  );
}

export function needsPackage({ daemon }: ObservedHost, { version }: TargetBuild): boolean {
  return daemon?.version !== version;
}

/** Checks that a host outside this swarm is not in another swarm. */
export function membershipProblem(daemon: DaemonState | undefined): string | undefined {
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

/** Reports a node in the "error" state. */
export function errorProblem(daemon: DaemonState | undefined): string | undefined {
  if (daemon?.state !== "error") return undefined;
  const why = daemon.error
    ? `Its daemon says: ${daemon.error}`
    : '"skep info" there says why, and what to do.';
  return `it is a node that does not work in its swarm.\n${why}`;
}

/** Checks that the daemon at the address of `node` really is that node. */
export function identityProblem(
  daemon: DaemonState | undefined,
  node: NodeJson,
): string | undefined {
  if (daemon === undefined)
    return 'its daemon does not answer.\nRun "systemctl start skepd" there, or see why in "journalctl -u skepd".';
  if (daemon.nodeId === node.ID) return undefined;
  if (daemon.state === "inactive")
    return 'it is in no swarm.\nIf it was reinstalled, "skep node add" puts it in its former place.';
  // A locked daemon does not report its node ID, but a manager is expected to be locked after a reboot.
  if (daemon.nodeId === "")
    return daemon.state === "locked" && isRebooting(node) ? undefined : membershipProblem(daemon);
  const name = nodeDisplayName(node);
  return `this address now belongs to another swarm or node, which is left alone.\nCorrect it with "skep node update --label-add ${sshLabel}=ssh://USER@HOST ${name}", or if that host is gone, run "skep node retire ${name}".`;
}

/** Why the package cannot be installed. */
export function packageProblem(
  { info, daemon, sshHost }: ObservedHost,
  target: TargetBuild,
): string | undefined {
  if (daemon !== undefined && isOlder(target.version, daemon.version))
    return `it has Skep ${daemon.version}, which is newer than ${target.version}.\nInstall that version on this machine.`;
  const skew = daemon && skewProblem(`ssh://USER@${sshHost}`, daemon.version, target.version);
  if (skew !== undefined) return skew;
  if (!isKnownSystem(info))
    return `Skep's package is for Debian 12, Ubuntu 24.04 and later, with apt and systemd; this host has ${info.system.name}.\nInstall such a system, or install Skep ${target.version} there by npm and start skepd.`;
  if (!target.architectures.includes(info.architecture))
    return `there is no package for its architecture ${info.architecture}, only for ${target.architectures.join(" and ")}.\nUse another host, or name a file for it with --package.`;
  return undefined;
}

function isKnownSystem({ system, hasAptAndSystemd }: RemoteHostInfo): boolean {
  // Debian testing has no version. For derived distributions, leave the decision to apt.
  const isOld = system.version !== "" && isOlder(system.version, oldestSystems[system.id] ?? "");
  return hasAptAndSystemd && !isOld;
}

function nameProblem(
  host: ObservedHost,
  hosts: readonly ObservedHost[],
  nodes: readonly NodeJson[],
): string | undefined {
  const { hostname } = host.info;
  const rename = 'Rename it with "hostnamectl set-hostname NAME"';
  const node = nodes.find(({ Description }) => Description.Hostname === hostname);
  if (node !== undefined) {
    const howToReplace =
      node.Status.State === "down" ? "add --replace" : `first run "skep node retire ${node.ID}"`;
    return `the swarm has a node with its name ${hostname}.\n${rename}. If it replaces that node, ${howToReplace}.`;
  }
  const sameAddress = nodes.find(
    ({ Status }) =>
      Status.State === "down" && host.info.addresses.some(({ ip }) => ip === Status.Addr),
  );
  if (sameAddress !== undefined)
    return `it has the address of the node ${nodeDisplayName(sameAddress)}, which is down, but the name ${hostname}.\nTo take that node's place, run "hostnamectl set-hostname ${nodeDisplayName(sameAddress)}" there. Otherwise first run "skep node retire ${sameAddress.ID}".`;
  const firstWithName = hosts.find(({ info }) => info.hostname === hostname) ?? host;
  if (firstWithName === host) return undefined;
  return `it has the name ${hostname}, like ${firstWithName.name}.\n${rename}, unless you have named one host twice.`;
}

function clockProblem({ info }: ObservedHost, first: ObservedHost): string | undefined {
  const skewMs = Math.abs(info.clockAheadMs - first.info.clockAheadMs);
  if (skewMs <= clockSkewMsMax) return undefined;
  return `its clock differs from that of ${first.name} by ${Math.round(skewMs / 1000)} s.\nRun "timedatectl set-ntp true" on both.`;
}
