import type { ServiceSpecInput } from "../../gen/skep/ServiceSpec.ts";
import { requireFeature, requireOfNodes } from "../../model/features/availability.ts";
import type { StoreView } from "../../store/store-view.ts";

/** An older leader would accept the specs without understanding them. An older worker that joins later gets no such tasks. */
export function requireProjectFiles(view: StoreView, stack: string): void {
  if (view.cluster()?.features.includes("project-files")) return;
  requireFeature(view, "project-files", `stack ${stack}`);
  const usable = [...view.all("node")].filter(
    ({ spec, status }) => spec?.availability === "ACTIVE" && status?.state !== "DOWN",
  );
  requireOfNodes(usable, "project-files", `stack ${stack}`);
}

/** An older leader cannot refuse the addresses of ports: it drops them, and opens the ports to everybody. */
export function requirePortAddresses(
  view: StoreView,
  spec: ServiceSpecInput | null | undefined,
): void {
  if (!spec?.endpoint?.ports?.some(({ hostIp }) => hostIp)) return;
  requireFeature(view, "port-addresses", `service ${spec.annotations?.name}`);
}

/** No network has this name, so an older leader refuses a question for ports instead of probing all networks. */
export const noNetwork = "(ports)";
