import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";

export const addHost = '"skep node add ssh://HOST"';

export function nameOf({ id, spec }: Service): string {
  return spec?.annotations?.name ?? id;
}

/** How a command names the node. Hostnames may repeat. */
export function refOf(view: StoreView, node: Node): string {
  const name = hostnameOf(node);
  return view.nodesByHostname(name).length === 1 && /^\w[\w.-]*$/.test(name) ? name : node.id;
}

/** For a change of a service, which the next deploy of its stack would undo. */
export function andInItsFile({ isReleased }: Service): string {
  return isReleased ? ", and make the same change in its compose file" : "";
}
