// What the commands for hosts note in labels, so that any machine can continue them. All functions are pure.
import type { Labels } from "../../api/syntax/service-labels.ts";
import type { NodeJson, NodeSpecJson } from "../../api/wire/node.ts";

export const managersLabel = "skep.managers";
const rebootLabel = "skep.reboot";
const replacedLabel = "skep.replaced";

const dayMs = 86_400_000;

/** "begun" lasts until the node is as it was before. The others say what must be undone for that. */
const rebootSteps = ["begun", "drained", "demoted"] as const;

export interface RebootMark {
  /** Of the boot that shall end. */
  readonly bootId: string;
  readonly steps: readonly (typeof rebootSteps)[number][];
  readonly finishedAtMs?: number | undefined;
}

/** The last value of `node add --managers`, from the swarm's labels. */
export function chosenManagers(labels: Labels | undefined): number | undefined {
  const text = labels?.[managersLabel] ?? "";
  return /^[1-9]\d{0,5}$/.test(text) ? Number(text) : undefined;
}

export function rebootMarkOf({ Spec }: Pick<NodeJson, "Spec">): RebootMark | undefined {
  const [bootId = "", ...words] = Spec.Labels[rebootLabel]?.split(" ") ?? [];
  if (!/^[\da-f-]{36}$/.test(bootId)) return undefined;
  const finishedAtMs = Number(words[0]) || undefined;
  return { bootId, finishedAtMs, steps: rebootSteps.filter((step) => words.includes(step)) };
}

export function isRebooting(node: NodeJson): boolean {
  return rebootMarkOf(node)?.steps.includes("begun") === true;
}

/** A run that was given up must not spare a host its reboot weeks later. */
export function hasJustRebooted(node: NodeJson, nowMs: number): boolean {
  return nowMs - (rebootMarkOf(node)?.finishedAtMs ?? 0) < dayMs;
}

export function withRebootMark(spec: NodeSpecJson, mark: RebootMark | undefined): NodeSpecJson {
  const { [rebootLabel]: _, ...Labels } = spec.Labels;
  if (mark !== undefined)
    Labels[rebootLabel] = [mark.bootId, ...mark.steps, mark.finishedAtMs].join(" ").trim();
  return { ...spec, Labels };
}

/** Whether `node add` has begun to give this node's place to its host's new node. */
export function isReplaced({ Spec }: NodeJson): boolean {
  return Spec.Labels[replacedLabel] !== undefined;
}

/** Takes the node's vote, and notes its role. */
export function asReplaced(spec: NodeSpecJson): NodeSpecJson {
  const Labels = { ...spec.Labels, [replacedLabel]: usualSpec(spec).Role ?? "worker" };
  return { ...spec, Labels, Role: "worker" };
}

/** The spec as its user has left it: without marks, and without the changes that they note. */
export function usualSpec(Spec: NodeSpecJson): NodeSpecJson {
  const steps = rebootMarkOf({ Spec })?.steps ?? [];
  const { [replacedLabel]: role, ...Labels } = withRebootMark(Spec, undefined).Labels;
  return {
    ...Spec,
    Labels,
    ...(steps.includes("drained") && Spec.Availability === "drain" && { Availability: "active" }),
    ...((steps.includes("demoted") || role === "manager") && { Role: "manager" }),
  };
}
