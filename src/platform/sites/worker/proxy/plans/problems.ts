import type { HostProblem } from "../../../../../network/firewall/describe-refusal.ts";

/** Limits the length of an error message, since it is replicated to every manager. */
const failureMax = 400;
const servesNothing = "This node serves no routes.";

export const noProgram: HostProblem = {
  problem: "the program haproxy is not installed",
  effect: servesNothing,
  remedy: "run apt-get install haproxy",
};

export const noAddress: HostProblem = {
  problem: "the node has no address on the ingress network",
  effect: servesNothing,
  remedy: "see in skep network inspect ingress that it exists and has room for all nodes",
};

export function failureProblem(reason: string): HostProblem {
  return {
    problem: `HAProxy cannot be started or changed: ${reason.slice(0, failureMax)}`,
    effect: "This node serves no routes, or those that it had before.",
    remedy: "it must be of version 2.6 or later, and the daemon's log has more",
  };
}

export function certificateProblem(host: string): HostProblem {
  return {
    problem: `HAProxy refuses the certificate for ${host}`,
    effect: "The site keeps its previous certificate, if it had one.",
    remedy: "replace it; the daemon's log has the reason",
  };
}

export function renewalProblem(reason: string): HostProblem {
  return {
    problem: `HAProxy was updated, and the new program does not start: ${reason.slice(0, failureMax)}`,
    effect: "The former program serves on, until it ends or a change needs a reload.",
    remedy: "run apt-get install --reinstall haproxy",
  };
}
