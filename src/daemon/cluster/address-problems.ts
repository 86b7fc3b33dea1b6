import { networkInterfaces } from "node:os";
import { splitHostPort } from "../../base/ip.ts";
import { defaultSwarmPort } from "../../model/defaults.ts";
import type { HostProblem } from "../../network/firewall/describe-refusal.ts";
import { lostAddresses } from "../config/address-origins.ts";
import { type Interfaces, isWildcard } from "../config/addresses.ts";
import type { MemberState } from "../state/member-file.ts";
import type { NodeRunner } from "./node-runner.ts";

/** A node's addresses, and what the rest of the swarm knows about them. */
export interface AddressCheckInputs {
  readonly state: MemberState;
  readonly interfaces: Interfaces;
  /** The members of Raft at their recorded addresses; none on a worker. */
  readonly managers: readonly { readonly nodeId: string; readonly address: string }[];
  readonly hasSession: boolean;
  /** Why the leader's state does not suffice for this node. */
  readonly historyConflict?: string | undefined;
  /** The address of another machine that runs as this node. */
  readonly twin?: string | undefined;
}

export function addressProblemsOf(member: NodeRunner | undefined): HostProblem[] {
  if (member === undefined) return [];
  const managers = member.raftStatus()?.recordedMembers ?? [];
  const hasSession = member.worker()?.hasSession ?? false;
  return [
    ...addressProblems({
      state: member.state,
      interfaces: networkInterfaces(),
      managers,
      hasSession,
      historyConflict: member.worker()?.historyConflict?.text,
      twin: member.twin,
    }),
    ...(member.isNewManager && !member.clocks.refusal ? [joinProblem(member.state)] : []),
  ];
}

// A cloud provider's firewall cannot be detected directly. A manager that is stuck joining is its only symptom.
function joinProblem({ advertiseAddress }: MemberState): HostProblem {
  const { port } = splitHostPort(advertiseAddress, defaultSwarmPort);
  return {
    problem: `this node is promoted but has not joined Raft; the leader must reach it at ${advertiseAddress}`,
    effect: "It has no vote.",
    remedy: `if that lasts, open ${port}/tcp in the firewall of this host and in that of its provider`,
  };
}

/** The problems caused by a change of the host's address that the daemon cannot repair by itself. */
export function addressProblems(inputs: AddressCheckInputs): HostProblem[] {
  const { state, interfaces, hasSession, historyConflict, twin } = inputs;
  const { advertiseAddress, movedFrom } = state;
  const problems = lostAddresses(state, interfaces).map((ip) => ({
    problem: `this host no longer has the node's address ${ip}`,
    effect:
      "Other nodes cannot reach this one, so its overlay networks and published ports do not work.",
    remedy: `give the host this address again, or ${replacementAdvice(ip, inputs)}`,
  }));
  if (twin !== undefined) {
    problems.push({
      problem: `another machine runs as this node, at ${twin}`,
      effect: "Both run tasks and jobs, and their states diverge.",
      remedy:
        'compare "skep service ls" and "skep node ls" on both, and shut down the outdated one',
    });
  }
  if (hasSession) return problems;
  if (historyConflict !== undefined) {
    const effect = "This node gets no changes, and starts no tasks after a reboot.";
    return [
      ...problems,
      { problem: "this node does not follow the leader", effect, remedy: historyConflict },
    ];
  }
  if (movedFrom === undefined || problems.length > 0) return problems;
  problems.push({
    problem: `this node has moved from ${movedFrom} to ${advertiseAddress}, and has not found a leader`,
    effect: "It gets no changes, and counts as down.",
    remedy:
      'if the managers run, but have new addresses too, run "skep swarm reconnect ADDRESS…" here with those addresses',
  });
  return problems;
}

function replacementAdvice(lostIp: string, { state, managers }: AddressCheckInputs): string {
  const hostOf = (address: string) => splitHostPort(address, defaultSwarmPort).host;
  if (lostIp !== hostOf(state.advertiseAddress))
    return 'run "skep swarm reconnect --data-path-addr ADDRESS" here';
  if (isWildcard(hostOf(state.listenAddress)))
    return 'run "skep swarm reconnect --advertise-addr ADDRESS" here';
  // The listen address changes only with a new join or a forced new cluster.
  const rejoinAdvice = 'run "skep swarm leave --force" here, and join again';
  if (state.raftId === 0) return rejoinAdvice;
  // A locked or stopped manager does not know whether it is the only one.
  if (managers.length === 0) return "unlock or start this manager, and ask the doctor again";
  if (managers.length > 2)
    return `run "skep node demote ${state.nodeId}" on another manager, ${rejoinAdvice}`;
  // With fewer than three managers, the others have no quorum without this one.
  return 'run "skep swarm init --force-new-cluster --advertise-addr ADDRESS --listen-addr ADDRESS" here, and let other managers join again';
}
