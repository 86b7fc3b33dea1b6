import { must } from "../../../base/assert.ts";
import type { Clock } from "../../../base/clock.ts";
import type { ImageCatalogHandlers } from "../../../gen/skep/ImageCatalog.ts";
import { nodeIdOf } from "../../../manager/common/caller.ts";
import { notLeader } from "../../../manager/common/not-leader.ts";
import type { ServiceHandlers } from "../../../rpc/api.ts";
import type { RoleRule } from "../../../rpc/roles.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { DelegatedLogins } from "./delegated-logins.ts";
import { authorizeImageRead, ImageCatalog } from "./image-catalog.ts";
import { ClusterImageInventory } from "./image-inventory.ts";
import { neededImages, unusedTags } from "./needed-images.ts";
import type { Prefetch } from "./prefetch/plan-prefetches.ts";
import { pullLogin } from "./pull-login.ts";
import { resolveTag } from "./resolve-tag.ts";
import { locateSaved, type OfferSaved } from "./saved/locate-saved.ts";

/** The manager on which the catalog runs. */
export interface CatalogHost {
  readonly store: { view(): StoreView };
  readonly platform:
    | {
        readonly delegatedLogins: DelegatedLogins;
        prefetchesOf(nodeId: string): readonly Prefetch[];
        /** Whether an administrator runs `service debug` with this image on the node. */
        debugsWith(nodeId: string, image: string): boolean;
      }
    | undefined;
  isLeader(): boolean;
  leaderAddress(): string | undefined;
}

export const catalogRoles = {
  ResolveTag: "worker",
  LocateImage: "worker",
  AbandonFetch: "worker",
  CheckReader: "worker",
  ReleaseImage: "worker",
  FindNeededImages: "worker",
} as const satisfies Record<string, RoleRule>;

/** Handles the ImageCatalog service. `manager` returns undefined while the manager starts. */
export function catalogHandlers(
  manager: () => CatalogHost | undefined,
  clock: Clock,
  offerSaved: OfferSaved,
): ServiceHandlers<ImageCatalogHandlers> {
  const authorizeRead: typeof authorizeImageRead = (state, nodeId, reference) => {
    const platform = manager()?.platform;
    if (!platform?.debugsWith(nodeId, reference))
      authorizeImageRead(state, nodeId, reference, platform?.prefetchesOf(nodeId));
  };
  const catalog = new ImageCatalog(clock, authorizeRead);
  const leaderView = (): StoreView => {
    const current = manager();
    if (!current?.isLeader()) throw notLeader(current?.leaderAddress());
    return current.store.view();
  };
  return {
    resolveTag: async ({ reference, isBase }) =>
      resolveTag(
        { view: leaderView(), imageInventory: new ClusterImageInventory(), nowMs: clock.now() },
        reference,
        isBase === true,
      ),
    async locateImage(request, context) {
      const nodeId = nodeIdOf(context);
      const located = catalog.locate(leaderView(), nodeId, request);
      // Fall back to the backup repository if no node can serve the image.
      const response = locateSaved(leaderView(), { ...request, nodeId }, located, offerSaved);
      // Add a registry login only if the node may have to pull. An inquiry only asks who has the image.
      const needsNoRegistry = response.isClusterOnly && !response.isUntrusted;
      if (request.isInquiry || needsNoRegistry) return response;
      const platform = must(manager()?.platform, "the manager");
      return {
        ...response,
        registryAuth: pullLogin(
          leaderView(),
          platform.delegatedLogins,
          nodeId,
          request.reference,
          platform.prefetchesOf(nodeId),
        ),
      };
    },
    async abandonFetch({ digest }, context) {
      catalog.abandon(nodeIdOf(context), digest);
      return {};
    },
    async checkReader({ nodeId, reference }) {
      authorizeRead(leaderView(), nodeId, reference);
      return {};
    },
    findNeededImages: async ({ images }) => ({
      ids: neededImages(leaderView(), images),
      unusedTags: unusedTags(leaderView(), images),
    }),
    releaseImage: async ({ image, isNamed }, context) => ({
      neededBy:
        image === null
          ? ""
          : catalog.release(leaderView(), nodeIdOf(context), image, isNamed === true),
    }),
  };
}
