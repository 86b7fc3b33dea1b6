import type { ProblemJson } from "../../../api/wire/problem.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import type { TaskJson } from "../../../api/wire/task.ts";
import type { Health } from "../state/health.ts";

/** Combines the health of a stack's services and jobs. */
export function stackHealth(all: readonly Health[]): Health {
  if (all.length === 0) return { tone: "idle", text: "no services" };
  const troubled = all.filter(({ tone }) => tone === "bad" || tone === "busy");
  if (troubled.length > 0) {
    const tone = troubled.some((health) => health.tone === "bad") ? "bad" : "busy";
    return { tone, text: `${all.length - troubled.length} of ${all.length} healthy` };
  }
  if (all.some(({ tone }) => tone === "good")) return { tone: "good", text: "running" };
  return { tone: "idle", text: all.some(({ text }) => text === "stopped") ? "stopped" : "idle" };
}

/** Returns a predicate matching problems of the stack, of nodes that run or ran its tasks, and of the whole swarm. */
export function concernsStack(
  stack: string,
  services: readonly ServiceJson[],
  tasks: readonly TaskJson[],
): (problem: Pick<ProblemJson, "Stack" | "Object" | "ObjectID">) => boolean {
  const serviceIds = new Set<string | undefined>(services.map(({ ID }) => ID));
  return ({ Stack, Object: object, ObjectID }) =>
    Stack === stack ||
    object === "swarm" ||
    tasks.some(({ ServiceID, NodeID }) => NodeID === ObjectID && serviceIds.has(ServiceID));
}
