import type { Node } from "../../gen/skep/Node.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { privilegesOf } from "../privileges/task-privileges.ts";

/**
 * Pure: `EndpointAssignment.probeMtu` for a node's own address or for one of its tasks. A container with NET_ADMIN may
 * have a firewall that answers nothing.
 */
export function probeMtuOf(node: Node | undefined, task?: Task): { probeMtu?: number } {
  const probeMtu = node?.description?.dataPaths?.mtu;
  const added = task?.spec?.container?.capabilityAdd ?? [];
  const mayFilter =
    privilegesOf(task?.spec?.container).privileged ||
    added.some((name) => /^(CAP_)?(NET_ADMIN|ALL)$/i.test(name));
  return probeMtu && !mayFilter ? { probeMtu } : {};
}
