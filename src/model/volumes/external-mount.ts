import type { Mount } from "../../gen/skep/Mount.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { copiesOf } from "./copies.ts";

/** Whether a volume's data lies outside the node, as with NFS or a plugin, so that other nodes may mount it too. */
export function isExternalMount(node: Node, mount: Mount): boolean {
  const copies = copiesOf([node], mount.source);
  return hasPluginOrDevice(mount) || copies.some(({ copy }) => copy.state === "COPY_EXTERNAL");
}

export function hasPluginOrDevice({ volume }: Mount): boolean {
  const isLocal = ["", "local"].includes(volume?.driver ?? "");
  return !isLocal || volume?.driverOptions["device"] !== undefined;
}
