import type { Mount } from "../../gen/skep/Mount.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { copiesOf } from "./copies.ts";

/** Whether a volume's data lies outside the node, as with NFS or a plugin, so that other nodes may mount it too. */
export function isExternalMount(node: Node, mount: Mount): boolean {
  return (
    !["", "local"].includes(mount.volume?.driver ?? "") ||
    mount.volume?.driverOptions["device"] !== undefined ||
    copiesOf([node], mount.source).some(({ copy }) => copy.state === "COPY_EXTERNAL")
  );
}
