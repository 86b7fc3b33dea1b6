import type { CloneSource } from "../../../../gen/skep/CloneSource.ts";
import { copiesOn, hostnameOf, inventoryOf, isDown } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { capabilityBlocker } from "./blockers.ts";

/** Why the copy cannot be read into another volume; "" if it can. It must be set aside, so that nothing writes to it. */
export function cloneSourceBlocker(view: StoreView, { name, copyId, nodeId }: CloneSource): string {
  const subject = `copy ${copyId.slice(0, 12)} of volume ${name}`;
  const node = view.get("node", nodeId);
  if (node === undefined) return `the node of ${subject} was removed`;
  const host = hostnameOf(node);
  if (isDown(node)) return `${subject} is on node ${host}, which is down`;
  const copy = copiesOn(node, name).find(({ id }) => id === copyId);
  if (copy === undefined) return `node ${host} no longer has ${subject}`;
  if (copy.state !== "COPY_ASIDE")
    return `${subject} is not set aside, so containers may write to it; if its node has just returned, try again in a few seconds`;
  if (inventoryOf(node)?.address === "")
    return `node ${host} cannot send volumes: run "skep system doctor" there`;
  return capabilityBlocker(node, "rsync");
}
