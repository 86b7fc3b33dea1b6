import type { NetworkAttachment } from "../../gen/skep/NetworkAttachment.ts";
import type { PortProtocol } from "../../gen/skep/PortProtocol.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { keepsAddresses } from "../../model/may-still-run.ts";
import type { StoreView } from "../../store/store-view.ts";
import { type AddressValue, addressValue } from "./network-pools.ts";

/** An address or port that is allocated to an object. */
export type Allocation =
  | { readonly kind: "address"; readonly networkId: string; readonly value: AddressValue }
  | {
      readonly kind: "port";
      readonly protocol: PortProtocol;
      readonly value: number;
      readonly hostIp: string | undefined;
    };

/** The virtual addresses and ingress ports of a service. */
function allocationsOfService(service: Service): Allocation[] {
  const allocations: Allocation[] = [];
  for (const { networkId, address } of service.endpoint?.virtualIps ?? []) {
    allocations.push({ kind: "address", networkId, value: addressValue(address) });
  }
  for (const { publishMode, publishedPort, protocol, hostIp } of service.endpoint?.ports ?? []) {
    if (publishMode === "INGRESS" && publishedPort !== 0) {
      allocations.push({ kind: "port", protocol, value: publishedPort, hostIp });
    }
  }
  return allocations;
}

function allocationsOfAttachments(attachments: readonly NetworkAttachment[]): Allocation[] {
  return attachments.flatMap(({ networkId, addresses }) =>
    addresses.map(
      (address) => ({ kind: "address", networkId, value: addressValue(address) }) as const,
    ),
  );
}

/** The allocations of an object according to the store; none when it does not exist. */
export function allocationsIn(
  view: Pick<StoreView, "get">,
  table: "node" | "service" | "task",
  id: string,
): Allocation[] {
  if (table === "task") {
    const task = view.get("task", id);
    return task && keepsAddresses(task) ? allocationsOfAttachments(task.networks) : [];
  }
  if (table === "service") {
    const service = view.get("service", id);
    return service === undefined ? [] : allocationsOfService(service);
  }
  return allocationsOfAttachments(view.get("node", id)?.attachments ?? []);
}
