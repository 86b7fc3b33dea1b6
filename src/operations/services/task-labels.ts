import { hasSlots } from "../../api/wire/service.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import type { OperationSession } from "../session.ts";

/** The names of services and nodes by ID. */
export interface ObjectNames {
  readonly services: ReadonlyMap<string, ServiceName>;
  readonly nodes: ReadonlyMap<string, string>;
}

export interface ServiceName {
  readonly name: string;
  /** True when its tasks are numbered; tasks of global services are named after their node. */
  readonly slotted: boolean;
}

/** No names, so that IDs are shown. */
export const noNames: ObjectNames = { services: new Map(), nodes: new Map() };

/** Requests the names of all services and nodes. */
export async function objectNames(session: OperationSession): Promise<ObjectNames> {
  const services = await session.client.services.list();
  const nodes = await session.client.nodes.list();
  return {
    services: new Map(
      services.map((service) => [
        service.ID,
        { name: service.Spec.Name, slotted: hasSlots(service) },
      ]),
    ),
    nodes: new Map(nodes.map(({ ID, Description }) => [ID, Description.Hostname ?? ID])),
  };
}

/** The name of a task: "web.1", or "agent.<node ID>" for a global service. */
export function taskLabel(task: TaskJson, services: ReadonlyMap<string, ServiceName>): string {
  const service = services.get(task.ServiceID ?? "");
  // The API's JSON omits slot 0 of a job.
  const slotted = service?.slotted ?? task.Slot !== undefined;
  const suffix = slotted ? (task.Slot ?? 0) : (task.NodeID ?? "");
  return `${service?.name ?? task.ServiceID ?? ""}.${suffix}`;
}
