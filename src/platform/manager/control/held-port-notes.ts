import {
  addressesOverlap,
  readPortAddress,
} from "../../../api/syntax/port-addresses/port-address.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { heldPortNote, type NodeHeldPort } from "../../../model/held-port-note.ts";

/**
 * Pure: the tasks as users see them. A running task gets an error text if a program on some node keeps a port that the
 * task publishes. Docker's clients show that text in `service ps` and while they wait for a service. It is not stored.
 */
export function withHeldPortNotes(tasks: readonly Task[], nodes: Iterable<Node>): Task[] {
  const byPort = new Map<string, NodeHeldPort[]>();
  for (const { id, description, status } of nodes) {
    if (description === null || status?.state === "DOWN") continue;
    for (const held of description.heldPorts) {
      const list = byPort.get(held.port) ?? [];
      list.push({ ...held, node: description.hostname || id });
      byPort.set(held.port, list);
    }
  }
  return tasks.map((task) => {
    if (byPort.size === 0 || task.status?.state !== "RUNNING" || task.status.err !== "")
      return task;
    const found = (task.endpoint?.ports ?? [])
      .filter(({ publishMode }) => publishMode === "INGRESS")
      .flatMap(({ publishedPort, protocol, hostIp }) =>
        (byPort.get(`${publishedPort}/${protocol.toLowerCase()}`) ?? []).filter(({ address }) =>
          addressesOverlap(readPortAddress(address), hostIp),
        ),
      );
    if (found.length === 0) return task;
    return { ...task, status: { ...task.status, err: heldPortNote([...new Set(found)]) } };
  });
}
