import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { changeNode } from "../../../manager/common/change-node.ts";
import { archiveImageOf, archiveImages } from "../../../model/project-files.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { StoreEvent } from "../../../store/objects.ts";
import { type Reconciler, restAfter } from "../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import type { DelegatedLogins } from "./delegated-logins.ts";
import { ClusterImageInventory } from "./image-inventory.ts";
import { copiedImages, planCopies, planFirstCopy } from "./second-copies.ts";

/** A pseudo-key that expands to all images at reconcile time, which keeps node events cheap. */
const allImagesKey = "";

/**
 * Replicates each service image to two nodes by maintaining fetch commands in `Node.imageOrders`. Keyed by the image
 * reference in the service spec. A command is removed once two nodes have the image; the image catalog then protects
 * both copies from pruning.
 */
export function copyReconciler(logins?: Pick<DelegatedLogins, "find">): Reconciler {
  const imageInventory = new ClusterImageInventory();
  return {
    name: "image copies",
    keysOf: (event) => (concernsCopies(event) ? [allImagesKey] : []),
    allKeys: () => [allImagesKey],
    reconcile(view, key, { nowMs }) {
      if (key === allImagesKey) {
        const imageKeys = keysIn(view);
        // Throttle by cost. Each image is looked up in every node and service, and a lookup costs a tenth of reading a
        // task.
        const lookups = imageKeys.length * (view.count("node") + view.count("service"));
        return { changes: [], alsoDecide: imageKeys, restMs: restAfter(lookups / 10) };
      }
      const context = { view, imageInventory, nowMs };
      const services = [...view.all("service")].filter((service) => imageOf(service) === key);
      const isNeeded = services.length > 0 || archiveImages(view).includes(key);
      const plans = (isNeeded ? copiedImages(context, key) : []).map((image) => ({
        reference: image.reference,
        ...planCopies(context, image, services),
      }));
      // If no node has the image yet, have one pull it while the deploy's registry login is still available.
      const servicesWithLogin = services.filter(({ spec }) => logins?.find(stackOfSpec(spec), key));
      if (plans.length === 0 && servicesWithLogin.length > 0)
        plans.push({ reference: key, ...planFirstCopy(context, key, servicesWithLogin) });
      const changes = [...view.all("node")].flatMap((node) => {
        const desired = plans.find(({ nodeIds }) => nodeIds.includes(node.id))?.reference;
        const current = node.imageOrders.find(({ image }) => image === key)?.reference;
        if (desired === current) return [];
        const added =
          desired === undefined ? [] : [{ image: key, reference: desired, atMs: nowMs }];
        const withCommand = (latest: Node): Node => ({
          ...latest,
          imageOrders: [...latest.imageOrders.filter(({ image }) => image !== key), ...added],
        });
        return [(tx: Transaction) => void changeNode(tx, node.id, withCommand)];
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
  const commands = [...view.all("node")].flatMap(({ imageOrders }) => imageOrders);
  const keys = [...[...view.all("service")].map(imageOf), ...commands.map(({ image }) => image)];
  return [...new Set([...keys, ...archiveImages(view)])].filter((key) => key !== allImagesKey);
}

function imageOf(service: Service | undefined): string {
  return service?.pendingDelete ? "" : (service?.spec?.task?.container?.image ?? "");
}
