import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { listed } from "../../model/networks/clear-traffic.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import { hasIngressPorts } from "../allocator/allocate-service.ts";

/** Pure: a warning if visitors can reach the service's ports on a host that will not hear of this change. */
export function absentNodeWarnings(nodes: Iterable<Node>, service: Service | null): string[] {
  if (service === null || !hasIngressPorts(service)) return [];
  const names = [...nodes].filter(({ status }) => status?.hostAnswers).map(hostnameOf);
  if (names.length === 0) return [];
  return [
    `on ${listed(names)}, published ports lead to no new task until skepd there reaches the managers again: send visitors to other hosts meanwhile`,
  ];
}
