import { byText } from "../../../../base/lists.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Risk } from "../../../../gen/skep/Risk.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** Finds volumes on the node that were created as a separate duplicate of a same-named volume elsewhere. */
export function duplicateVolumeRisks(view: StoreView, node: Node): Risk[] {
  // An original volume has its name as its id, and a duplicate does not. `home` is the volume's one valid copy.
  return [...view.all("volume")]
    .filter(({ id, name, home }) => id !== name && home?.nodeId === node.id)
    .sort((a, b) => byText(a.id, b.id))
    .flatMap((duplicate) => {
      const { id, name } = duplicate;
      const original = view.get("volume", name)?.home;
      const services = currentUsersOf(duplicate);
      if (!original || services.length === 0) return [];
      return {
        text: `volume ${id} of ${services.join(", ")} is a duplicate: its data is separate from that of ${name} on node ${original.hostname}`,
        remedy: `to share one volume, save what you need of the duplicate, run "skep service rm ${services.join(" ")}" and "skep volume rm --cluster ${id}", then deploy with constraints that allow node ${original.hostname}`,
      };
    });
}
