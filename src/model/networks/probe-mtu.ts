import type { Node } from "../../gen/skep/Node.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { privilegesOf } from "../containers/privileges/task-privileges.ts";

/**
 * `EndpointAssignment.probeMtu` for a node's own address or one of its tasks. Omitted for a container with NET_ADMIN,
 * whose own firewall may drop probes.
 */
export function probeMtuOf(node: Node | undefined, task?: Task): { probeMtu?: number } {
  const probeMtu = node?.description?.dataPaths?.mtu;
  const added = task?.spec?.container?.capabilityAdd ?? [];
  const mayFilter =
    privilegesOf(task?.spec?.container).privileged ||
    added.some((name) => /^(CAP_)?(NET_ADMIN|ALL)$/i.test(name));
  return probeMtu && !mayFilter ? { probeMtu } : {};
}
