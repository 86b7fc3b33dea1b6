import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";

/** A problem is critical if it affects clients or data right now, or if the cluster cannot act. */
const criticalKinds = [
  "no-leader",
  "node-down",
  "node-ahead",
  "node-disk",
  "data-path",
  "crash-loop",
  "outage",
  "stopped",
  "failing-route",
  "route",
  "address",
] as const;

/** Scripts and Prometheus rules match these words, so they never change. */
export const problemKinds = [
  ...criticalKinds,
  "quorum",
  "elections",
  "node-pressure",
  "node-clock",
  "node-version",
  "swarm-clock",
  "control-path",
  "memory-kills",
  "encryption",
  "clear-traffic",
  "nat",
  "subnet",
  "public-port",
  "replicas",
  "volume",
  "job",
  "update",
  "release",
  "slow-route",
  "certificate",
  "expiry",
  "backup",
  "log-collector",
  "webhook",
  "heartbeat",
  "more",
  "node-load",
  "disk-use",
  "disk-filling",
  "ejected-replica",
  "open-path",
  "held",
] as const;

export type ProblemKind = (typeof problemKinds)[number];

/** The object that a problem is about. */
export type Subject = Pick<Problem, "object" | "objectId" | "name" | "stack">;

/** Leaves room for four commands with the generated name of a volume. */
const textLengthMax = 1_000;

/** Open alerts are stored, so further nodes are left out. */
const sourcesMax = 20;

/** How long a rolled-back update or deploy is listed as a problem, unless a new one follows. */
export const rollbackProblemTtlMs = 3_600_000;

export const swarmSubject: Subject = { object: "swarm", objectId: "", name: "swarm", stack: "" };

export function nodeSubject(node: Node): Subject {
  return { object: "node", objectId: node.id, name: hostnameOf(node), stack: "" };
}

export function serviceSubject({ id, spec }: Service): Subject {
  const { name = id, labels } = spec?.annotations ?? {};
  return { object: "service", objectId: id, name, stack: labels?.[stackLabel] ?? "" };
}

/** All problems of a service's tasks share this topic, so that the problem id is stable when the kind changes. */
export const tasksTopic = "tasks";

/**
 * Uses the name, so that a removed and redeployed service has the same problem id. Nodes use their id, because
 * hostnames are not unique.
 */
export function problemId({ object, objectId, name }: Subject, topic: string): string {
  return `${object}/${object === "node" ? objectId : name}/${topic}`;
}

/** Records the nodes whose failure would hide the problem. */
export function withSources(problem: Problem, nodeIds: readonly string[]): Problem {
  return { ...problem, sources: { nodeIds: nodeIds.slice(0, sourcesMax) } };
}

/** Creates a problem. The subject and `topic` form its id, so a subject must have at most one problem per topic. */
export function problemOf(
  subject: Subject,
  kind: ProblemKind,
  text: string,
  topic: string = kind,
): Problem {
  const line = text.replaceAll(/\s+/g, " ").trim();
  return {
    ...subject,
    id: problemId(subject, topic),
    kind,
    severity: criticalKinds.some((candidate) => candidate === kind) ? "critical" : "warning",
    text: line.length > textLengthMax ? `${line.slice(0, textLengthMax - 1)}…` : line,
  };
}
