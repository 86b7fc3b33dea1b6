/**
 * The error message for a machine that has met another with its node's identity. That does not show which has the newer
 * data, so the message advises erasing neither. `address` is "" if it is unknown.
 */
export function copiedNodeText(nodeId: string, address: string): string {
  return `node ${nodeId} was already running at ${address || "another address"}, and this machine has a copy of its data root, so it runs no tasks. It keeps its data, which may be the newer. To go on with the other machine, leave this one as it is. To go on with this one, shut the other down, and here run "skep swarm claim"`;
}
