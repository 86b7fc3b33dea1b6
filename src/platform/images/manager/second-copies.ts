import { normalizeArchitecture } from "../../../base/architectures.ts";
import { lastOfEach } from "../../../base/lists.ts";
import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { matchesConstraints, parseConstraint } from "../../../model/constraint.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { shortagesOf } from "../../../model/pressure.ts";
import { atLeast } from "../../../model/task-state.ts";
import { timestampMs } from "../../../model/time.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { architectureOf, canServe, inventoryNameOf } from "./image-inventory.ts";
import { maySeeLogin } from "./pull-login.ts";
import { pulledCopies } from "./pulled-images.ts";
import { type TagContext, tagClaims } from "./tag-claims.ts";

/**
 * How many nodes should hold each service image. When a node is lost, the registry may be gone or the login expired.
 */
export const desiredImageCopies = 2;
/** If a node has not fetched the image after this long, an additional node is asked. */
const fetchTimeoutMs = 2 * 60_000;
/** The maximum number of nodes that fetch one image at a time. */
const fetchersMax = 3;
/** The poll interval while a task is pulling the image anyway. */
const recheckMs = 3_000;

/** An image that exists only in the cluster. */
export interface ClusterOnlyImage {
  /** A reference that identifies exactly this image. */
  readonly reference: string;
  readonly image: HeldImage;
}

/** An image that should be replicated to two nodes. */
export interface CopiedImage {
  /** The reference that nodes fetch. */
  readonly reference: string;
  /** Its id, digest or tag in the inventories of nodes. */
  readonly name: string;
  readonly architecture: string;
  /** Whether the image came from a registry, rather than existing only in the cluster. */
  readonly isPulled: boolean;
}

export interface CopyPlan {
  /** The nodes that should be fetching the image. */
  readonly nodeIds: readonly string[];
  readonly wakeAtMs?: number;
}

type Context = TagContext & { readonly view: Pick<StoreView, "tasksOfService"> };

/** Resolves a reference to the images on the nodes, at most one per architecture. */
export function copiedImages(context: TagContext, reference: string): CopiedImage[] {
  const clusterOnly = clusterOnlyImages(context, reference);
  if (clusterOnly.length > 0)
    return clusterOnly.map((image) => ({
      reference: image.reference,
      name: image.image.id,
      architecture: image.image.architecture,
      isPulled: false,
    }));
  const architectures = new Set(
    pulledCopies(context, reference).map(({ image }) => image.architecture),
  );
  return [...architectures].map((architecture) => ({
    reference,
    name: inventoryNameOf(reference),
    architecture,
    isPulled: true,
  }));
}

/** Resolves a reference to the images that were built in the cluster and never pushed to a registry. */
export function clusterOnlyImages(context: TagContext, reference: string): ClusterOnlyImage[] {
  const { tag, digest } = imageKey(reference);
  if (digest !== "") {
    const held = context.imageInventory.find(context.view.all("node"), digest);
    const image = held.find((copy) => copy.image.id === digest)?.image;
    return image === undefined ? [] : [{ reference, image }];
  }
  // A claim is a node's report that the tag was created in the cluster. Put the oldest first, so that `lastOfEach`
  // picks the newest image of each architecture.
  const claims = tagClaims(context, tag).toReversed();
  return lastOfEach(claims, ({ image }) => image.architecture)
    .filter((claim) => !claim.tag.isPushed)
    .map(({ image }) => ({ reference: `${tag}@${image.id}`, image }));
}

/** Chooses the nodes that must fetch these services' image, so that it survives the loss of one node. */
export function planCopies(
  context: Context,
  copied: CopiedImage,
  services: readonly Service[],
): CopyPlan {
  const { view, imageInventory } = context;
  const holders = imageInventory
    .find(view.all("node"), copied.name)
    .filter(({ image }) => !copied.isPulled || image.architecture === copied.architecture)
    .map(({ node }) => node)
    .filter(({ status }) => status?.state !== "DOWN");
  if (holders.length >= desiredImageCopies || !holders.some(canServe)) return { nodeIds: [] };
  const others = [...view.all("node")].filter(
    (node) => !holders.includes(node) && canHoldCopy(node, copied),
  );
  return planFetches(context, copied.reference, services, { holders, others });
}

/**
 * Chooses a node to pull an image that no node has yet, while the deploy's delegated registry login is still available.
 * A scheduled job may first run after that login has expired.
 */
export function planFirstCopy(
  context: Context,
  reference: string,
  services: readonly Service[],
): CopyPlan {
  const fits = (node: Node, service: Service): boolean => {
    const declared = (service.spec?.task?.placement?.platforms ?? []).map((platform) =>
      normalizeArchitecture(platform.architecture),
    );
    const anyArchitecture = "";
    const architectures = declared.length > 0 ? declared : [anyArchitecture];
    return (
      maySeeLogin(node, service) &&
      architectures.some((architecture) => canHoldCopy(node, { architecture, isPulled: true }))
    );
  };
  const others = [...context.view.all("node")].filter((node) =>
    services.some((service) => fits(node, service)),
  );
  const plan = planFetches(context, reference, services, { holders: [], others });
  // Wake up by timer, because the login's expiry causes no store event.
  return { wakeAtMs: context.nowMs + fetchTimeoutMs, ...plan };
}

/**
 * Asks one more of the `others` to fetch the image, unless a recent request or a starting task may still deliver it.
 */
function planFetches(
  context: Context,
  reference: string,
  services: readonly Service[],
  { holders, others }: { readonly holders: readonly Node[]; readonly others: readonly Node[] },
): CopyPlan {
  const { nowMs } = context;
  const requestedAtMs = (node: Node) =>
    node.imageOrders.find((order) => order.reference === reference)?.atMs;
  const fetching = others.filter((node) => requestedAtMs(node) !== undefined);
  const nodeIds = fetching.map(({ id }) => id);
  const dueMs = Math.max(0, ...fetching.map((node) => (requestedAtMs(node) ?? 0) + fetchTimeoutMs));
  if (nowMs < dueMs) return { nodeIds, wakeAtMs: dueMs };
  if (fetching.length === 0 && isFetchedForTask(context, services, holders)) {
    return { nodeIds, wakeAtMs: nowMs + recheckMs };
  }
  const free = others.filter(
    (node) => !fetching.includes(node) && node.status?.state === "READY_NODE",
  );
  const [best] = bestFirst(free, services);
  if (best === undefined) return { nodeIds };
  const oldestFirst = fetching.toSorted(
    (a, b) => (requestedAtMs(a) ?? 0) - (requestedAtMs(b) ?? 0),
  );
  // Keep the most recent fetchers, leaving room for the new one.
  const retainedIds = oldestFirst.slice(-(fetchersMax - 1)).map(({ id }) => id);
  return { nodeIds: [...retainedIds, best.id], wakeAtMs: nowMs + fetchTimeoutMs };
}

function canHoldCopy(node: Node, image: Pick<CopiedImage, "architecture" | "isPulled">): boolean {
  // Do not burden a node under resource pressure with an image that a registry also has.
  if (image.isPulled && shortagesOf(node).length > 0) return false;
  if (node.status?.state === "DOWN" || !node.description?.images) return false;
  return image.architecture === "" || image.architecture === architectureOf(node);
}

/** Whether a recently created task is still preparing on a node that lacks the image, and so is fetching it anyway. */
function isFetchedForTask(
  { view, nowMs }: Context,
  services: readonly Service[],
  holders: readonly Node[],
): boolean {
  return services
    .flatMap(({ id }) => view.tasksOfService(id))
    .some(
      ({ nodeId, status, desiredState, meta }) =>
        nodeId !== "" &&
        !holders.some(({ id }) => id === nodeId) &&
        !atLeast(desiredState, "SHUTDOWN") &&
        !atLeast(status?.state ?? "NEW", "READY") &&
        nowMs < timestampMs(meta?.createdAt) + fetchTimeoutMs,
    );
}

// Prefers nodes that can run the service, which need the image on failover, and managers, which may read every image
// anyway.
function bestFirst(nodes: readonly Node[], services: readonly Service[]): Node[] {
  const placements = services.map(({ spec }) =>
    (spec?.task?.placement?.constraints ?? []).map(parseConstraint),
  );
  const rankOf = (node: Node): number[] => [
    Number(shortagesOf(node).length > 0),
    Number(!placements.some((constraints) => matchesConstraints(constraints, node))),
    Number(node.spec?.availability !== "ACTIVE"),
    Number(node.role !== "MANAGER"),
    (node.description?.images?.images.length ?? 0) + node.imageOrders.length,
  ];
  // Lexicographic order: the first nonzero difference decides.
  const compare = (a: number[], b: number[]) =>
    a.map((value, index) => value - (b[index] ?? 0)).find(Boolean);
  return nodes
    .map((node) => ({ node, rank: rankOf(node) }))
    .sort((a, b) => compare(a.rank, b.rank) ?? a.node.id.localeCompare(b.node.id))
    .map(({ node }) => node);
}
