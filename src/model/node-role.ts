import type { Node } from "../gen/skep/Node.ts";

/** Whether the node is a manager or is becoming one. */
export function isManager(node: Node): boolean {
  return node.role === "MANAGER" || node.spec?.desiredRole === "MANAGER";
}
