/** The label of a node that `skep node drain --stop-blocked` sets. The leader removes it when the drain ends. */
export const drainLabel = { key: "skep.drain", value: "stop-blocked" } as const;

/** Whether a node with these labels stops the tasks whose data cannot leave it. */
export function stopsBlocked(labels: Readonly<Record<string, string>> | undefined): boolean {
  return labels?.[drainLabel.key] === drainLabel.value;
}
