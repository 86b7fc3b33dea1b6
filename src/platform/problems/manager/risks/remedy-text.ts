import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";

export const addHostCommand = '"skep node add ssh://HOST"';

export function serviceDisplayName({ id, spec }: Service): string {
  return spec?.annotations?.name ?? id;
}

/** How to refer to the node in a suggested command: by hostname if that is unique, otherwise by id. */
export function nodeCliRef(view: StoreView, node: Node): string {
  const name = hostnameOf(node);
  const isShellSafe = /^\w[\w.-]*$/.test(name);
  return view.nodesByHostname(name).length === 1 && isShellSafe ? name : node.id;
}

/** A suffix for advice to change a service, because the stack's next deploy would undo the change. */
export function composeFileReminder({ isReleased: isDeployedFromCompose }: Service): string {
  return isDeployedFromCompose ? ", and make the same change in its compose file" : "";
}
