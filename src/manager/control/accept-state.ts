import type { Node } from "../../gen/skep/Node.ts";
import { isAhead } from "../../model/node-history.ts";
import { imageChangeOf, withServed } from "../../model/specs/served-images.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { nodesToAccept, planAcceptance } from "../dispatcher/history-check.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** The control method that makes nodes follow a state which is older than one that they have seen. */
export function acceptStateMethods({
  store,
  readBarrier,
}: ControlDeps): Pick<ControlMethods, "acceptState"> {
  return {
    async acceptState() {
      await readBarrier();
      const nodes = nodesToAccept(store.view());
      // Nodes that are ahead come last, so that the command can be repeated if it is interrupted.
      const ahead = nodes.filter(isAhead);
      await store.batch([
        ...planServedImages(store.view(), nodes),
        ...planAcceptance([...nodes.filter((node) => !isAhead(node)), ...ahead]),
      ]);
      return { hostnames: ahead.map(hostnameOf).sort((a, b) => a.localeCompare(b)) };
    },
  };
}

// An image that was deployed while these nodes waited may have served there already, which this state cannot show. So
// no failure of its tasks may bring an earlier image back (decision 0226).
function planServedImages(view: StoreView, nodes: readonly Node[]): ((tx: Transaction) => void)[] {
  const tasks = nodes.flatMap(({ id }) => view.tasksOfNode(id));
  return [...new Set(tasks.map(({ serviceId }) => serviceId))].map((id) => (tx) => {
    const service = tx.get("service", id);
    const images = service?.servedImages?.images ?? [];
    if (!service?.spec || imageChangeOf(images, service.spec)?.isDowngrade !== false) return;
    tx.update("service", {
      ...service,
      servedImages: { images: withServed(images, service.spec) },
    });
  });
}
