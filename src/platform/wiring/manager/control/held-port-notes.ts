import {
  addressesOverlap,
  readPortAddress,
} from "../../../../api/syntax/port-addresses/port-address.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { heldPortNote, type NodeHeldPort } from "../../../../model/held-port-note.ts";

/**
 * Adds an error message to each running task whose published port is occupied by another program on some node. Docker
 * clients show the message in `service ps` and while waiting for a service. The message is not stored.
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
    const conflicts = (task.endpoint?.ports ?? [])
      .filter(({ publishMode }) => publishMode === "INGRESS")
      .flatMap(({ publishedPort, protocol, hostIp }) =>
        (byPort.get(`${publishedPort}/${protocol.toLowerCase()}`) ?? []).filter(({ address }) =>
          addressesOverlap(readPortAddress(address), hostIp),
        ),
      );
    if (conflicts.length === 0) return task;
    return { ...task, status: { ...task.status, err: heldPortNote([...new Set(conflicts)]) } };
  });
}
