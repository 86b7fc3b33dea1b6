// Labels in which `node add` and `node reboot` record their progress, so that an interrupted command can be resumed
// from any machine. All functions are pure.
import { isInReboot, rebootLabel, rebootWordsIn } from "../../api/syntax/reboot-label.ts";
import type { Labels } from "../../api/syntax/service-labels.ts";
import type { NodeJson, NodeSpecJson } from "../../api/wire/node.ts";

export const managersLabel = "skep.managers";
const replacedLabel = "skep.replaced";

const dayMs = 86_400_000;

/**
 * "begun" stays set until the node is fully restored. "drained" and "demoted" record changes to revert after the
 * reboot.
 */
const rebootSteps = ["begun", "drained", "demoted"] as const;

/** The parsed `skep.reboot` label: the boot ID, followed by either the steps or the finish time. */
export interface RebootMark {
  /** The kernel's boot ID before the reboot. */
  readonly bootId: string;
  readonly steps: readonly (typeof rebootSteps)[number][];
  readonly finishedAtMs?: number | undefined;
}

/** The last value of `node add --managers`, from the swarm's labels. */
export function desiredManagerCount(labels: Labels | undefined): number | undefined {
  const text = labels?.[managersLabel] ?? "";
  return /^[1-9]\d{0,5}$/.test(text) ? Number(text) : undefined;
}

export function rebootMarkOf({ Spec }: Pick<NodeJson, "Spec">): RebootMark | undefined {
  const [bootId = "", ...words] = rebootWordsIn(Spec.Labels);
  const isUuid = /^[\da-f-]{36}$/.test(bootId);
  if (!isUuid) return undefined;
  const finishedAtMs = Number(words[0]) || undefined;
  return { bootId, finishedAtMs, steps: rebootSteps.filter((step) => words.includes(step)) };
}

export function isRebooting(node: NodeJson): boolean {
  return isInReboot(node.Spec.Labels);
}

/**
 * Whether the reboot finished within the last day. Older labels are ignored, so that an abandoned run cannot skip a
 * reboot weeks later.
 */
export function hasJustRebooted(node: NodeJson, nowMs: number): boolean {
  return nowMs - (rebootMarkOf(node)?.finishedAtMs ?? 0) < dayMs;
}

export function withRebootMark(spec: NodeSpecJson, mark: RebootMark | undefined): NodeSpecJson {
  const { [rebootLabel]: _, ...Labels } = spec.Labels;
  if (mark !== undefined)
    Labels[rebootLabel] = [mark.bootId, ...mark.steps, mark.finishedAtMs].join(" ").trim();
  return { ...spec, Labels };
}

/** Whether `node add` has started replacing this node with its reinstalled host. */
export function isReplaced({ Spec }: NodeJson): boolean {
  return Spec.Labels[replacedLabel] !== undefined;
}

/** Demotes the node and marks it as replaced. The label stores its original role. */
export function asReplaced(spec: NodeSpecJson): NodeSpecJson {
  const Labels = { ...spec.Labels, [replacedLabel]: originalNodeSpec(spec).Role ?? "worker" };
  return { ...spec, Labels, Role: "worker" };
}

/** The spec as the user configured it: without progress labels, and with the temporary drain or demotion reverted. */
export function originalNodeSpec(Spec: NodeSpecJson): NodeSpecJson {
  const steps = rebootMarkOf({ Spec })?.steps ?? [];
  const { [replacedLabel]: role, ...Labels } = withRebootMark(Spec, undefined).Labels;
  return {
    ...Spec,
    Labels,
    ...(steps.includes("drained") && Spec.Availability === "drain" && { Availability: "active" }),
    ...((steps.includes("demoted") || role === "manager") && { Role: "manager" }),
  };
}
