import type { Labels } from "./service-labels.ts";

/** The label of a node that `skep node drain --stop-blocked` sets. The leader removes it when the drain ends. */
export const drainLabel = { key: "skep.drain", value: "stop-blocked" } as const;
export const drainIn = (labels?: Labels) => labels?.[drainLabel.key];

/** Whether a node with these labels stops the tasks whose data cannot leave it. */
export function stopsBlocked(labels: Labels | undefined): boolean {
  return drainIn(labels) === drainLabel.value;
}
