import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { changeNode } from "../../../manager/common/change-node.ts";
import { archiveImageOf, archiveImages } from "../../../model/project-files.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { StoreEvent } from "../../../store/objects.ts";
import { type Reconciler, restAfter } from "../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { Holdings } from "./holdings.ts";
import type { LentLogins } from "./lent-logins.ts";
import { copiedImages, planCopies, planFirstCopy } from "./second-copies.ts";

/** The key that stands for all others, so that an event of a node costs little. */
const everything = "";

/**
 * Keeps the orders by which nodes fetch second copies of images. Its keys are the images as the specs of services name
 * them. An order ends when two nodes have the image, and the catalog then keeps both copies from being pruned.
 */
export function copyReconciler(logins?: Pick<LentLogins, "find">): Reconciler {
  const holdings = new Holdings();
  return {
    name: "image copies",
    keysOf: (event) => (concernsCopies(event) ? [everything] : []),
    allKeys: () => [everything],
    reconcile(view, key, { nowMs }) {
      if (key === everything) {
        const alsoDecide = keysIn(view);
        // Each image is looked up in all nodes and services. A look costs a tenth of reading a task.
        const looks = alsoDecide.length * (view.count("node") + view.count("service"));
        return { changes: [], alsoDecide, restMs: restAfter(looks / 10) };
      }
      const context = { view, holdings, nowMs };
      const services = [...view.all("service")].filter((service) => imageOf(service) === key);
      const isNeeded = services.length > 0 || archiveImages(view).includes(key);
      const plans = (isNeeded ? copiedImages(context, key) : []).map((image) => ({
        reference: image.reference,
        ...planCopies(context, image, services),
      }));
      const lenders = services.filter(({ spec }) => logins?.find(stackOfSpec(spec), key));
      if (plans.length === 0 && lenders.length > 0)
        plans.push({ reference: key, ...planFirstCopy(context, key, lenders) });
      const changes = [...view.all("node")].flatMap((node) => {
        const wanted = plans.find(({ nodeIds }) => nodeIds.includes(node.id))?.reference;
        const present = node.imageOrders.find(({ image }) => image === key)?.reference;
        if (wanted === present) return [];
        const added = wanted === undefined ? [] : [{ image: key, reference: wanted, atMs: nowMs }];
        const withOrder = (latest: Node): Node => ({
          ...latest,
          imageOrders: [...latest.imageOrders.filter(({ image }) => image !== key), ...added],
        });
        return [(tx: Transaction) => void changeNode(tx, node.id, withOrder)];
      });
      const wakeAtMs = Math.min(...plans.map((plan) => plan.wakeAtMs ?? Infinity));
      return wakeAtMs === Infinity ? { changes } : { changes, wakeAtMs };
    },
  };
}

function concernsCopies(event: StoreEvent): boolean {
  if (event.table === "node") return true;
  if (event.table === "secret") return archiveImageOf(event.object) !== undefined;
  if (event.table !== "service") return false;
  return event.kind !== "update" || imageOf(event.object) !== imageOf(event.previous);
}

function keysIn(view: StoreView): string[] {
  const ordered = [...view.all("node")].flatMap(({ imageOrders }) => imageOrders);
  const keys = [...[...view.all("service")].map(imageOf), ...ordered.map(({ image }) => image)];
  return [...new Set([...keys, ...archiveImages(view)])].filter((key) => key !== everything);
}

function imageOf(service: Service | undefined): string {
  return service?.pendingDelete ? "" : (service?.spec?.task?.container?.image ?? "");
}
