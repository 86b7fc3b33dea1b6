import type { DataPaths } from "../../gen/skep/DataPaths.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Overlay } from "../../overlay/overlay.ts";
import { describeAddresses, describeHeldPorts } from "./held-ports.ts";

/** Silent peers are WireGuard peers that do not respond. The list is limited because every manager stores it. */
const silentPeersMax = 20;

/** The part of the node's description that is about its networks. */
export function describeNetworks(
  overlay: Pick<Overlay, "defaultHostIp" | "portHolders" | "hostRoutes" | "tunnel" | "underlayMtu">,
  paths: Pick<DataPaths, "broken" | "answering">,
): Pick<NodeDescription, "heldPorts" | "addresses" | "routes" | "tunnelFaults" | "dataPaths"> {
  const { problem } = overlay.tunnel;
  const blocker = problem ? `${problem.problem}: ${problem.remedy}` : "";
  const silentPeers = overlay.tunnel.silentPeers.slice(0, silentPeersMax);
  return {
    heldPorts: describeHeldPorts(overlay.portHolders()),
    addresses: describeAddresses(overlay.defaultHostIp),
    // The leader fills in `unprobed`.
    dataPaths: { ...paths, unprobed: [], mtu: overlay.underlayMtu },
    routes: { subnets: [...overlay.hostRoutes] },
    ...((blocker !== "" || silentPeers.length > 0) && {
      tunnelFaults: { obstacle: blocker, silentPeers },
    }),
  };
}
