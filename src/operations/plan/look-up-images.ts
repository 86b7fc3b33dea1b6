import { type ImageUseJson, imageUsesMax } from "../../api/wire/image.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import type { HeldImage } from "../../project/plan/database-images.ts";
import type { DeployedService } from "../../project/plan/planned-database.ts";
import {
  type BuiltImage,
  chooseImage,
  type ImageRequest,
  imageOf,
  isHeld,
  type ResolveImage,
  withKnownImage,
} from "../../project/plan/resolve-images.ts";
import { type OperationSession, warning } from "../session.ts";
import { type ImageLookup, lookUpImage } from "./pin-image.ts";

/** The maximum number of concurrent image lookups. */
const lookupsMax = 16;

interface ResolvedImages {
  readonly specs: ServiceSpecJson[];
  /** Images whose lookup failed. */
  readonly uncheckedImages: string[];
  /** Databases that are held on their running image although the tag has moved. */
  readonly heldImages: HeldImage[];
}

/**
 * Replaces tags by digests, like `docker stack deploy --resolve-image`. Each image is resolved once, so that its services
 * get the same digest.
 */
export async function resolveImages(
  session: OperationSession,
  specs: readonly ServiceSpecJson[],
  services: readonly DeployedService[],
  choice: ResolveImage | ((spec: ServiceSpecJson, present?: DeployedService) => ResolveImage),
  built: ReadonlyMap<string, BuiltImage> = new Map(),
): Promise<ResolvedImages> {
  const requests = specs.map((spec) => {
    const present = services.find((service) => service.Spec.Name === spec.Name);
    const current = present?.Spec;
    const when = typeof choice === "string" ? choice : choice(spec, present);
    return {
      spec,
      current,
      when,
      // The finished spec, if the image needs no lookup.
      known: withKnownImage(spec, current, when, built.get(imageOf(spec))),
    };
  });
  const lookups = await lookUpAll(
    session,
    requests.filter(({ known }) => !known),
  );
  const result: ResolvedImages = {
    specs: [],
    uncheckedImages: [],
    heldImages: [],
  };
  for (const request of requests) {
    if (request.known) {
      result.specs.push(request.known);
      continue;
    }
    const image = imageOf(request.spec);
    const { found, warning: failure, uses = [] } = lookups.get(image) ?? {};
    // `IsSameImage` has one answer for each of the `uses` in the query.
    const isSame = found?.IsSameImage?.[uses.indexOf(imageUseKey(request))] ?? false;
    const { spec, held } = chooseImage(request, found, isSame);
    result.specs.push(spec);
    if (held) result.heldImages.push(held);
    const needsLookupResult = !isHeld(request) && !image.includes("@");
    if (failure && needsLookupResult && !result.uncheckedImages.includes(image)) {
      session.emit(warning(failure));
      result.uncheckedImages.push(image);
    }
  }
  return result;
}

async function lookUpAll(session: OperationSession, requests: readonly ImageRequest[]) {
  const queries = [];
  for (const image of new Set(requests.filter(needsLookup).map(({ spec }) => imageOf(spec)))) {
    const uses = new Set(requests.filter(({ spec }) => imageOf(spec) === image).map(imageUseKey));
    queries.push({
      image,
      uses: [...uses].slice(0, imageUsesMax),
      headers: await registryAuthHeaders(image),
    });
  }
  const lookups = new Map<string, ImageLookup & { readonly uses: readonly string[] }>();
  const errors = await forEachLimited(queries, lookupsMax, async ({ image, headers, uses }) => {
    lookups.set(image, { ...(await lookUpImage(session, image, headers, uses)), uses });
  });
  if (errors.length > 0) throw errors[0];
  return lookups;
}

// A name with a digest is looked up only so that the daemon reads its configuration.
function needsLookup({ spec, current }: ImageRequest): boolean {
  const [name, digest] = imageOf(spec).split("@");
  if (!digest) return name !== "";
  return current === undefined || !imageOf(current).endsWith(digest);
}

/**
 * The service's current digest and constraints, from which the daemon determines whether its image would really change.
 */
function imageUseKey({ spec, current }: ImageRequest): string {
  const use: ImageUseJson = {
    Digest: (current && imageOf(current).split("@")[1]) ?? "",
    Constraints: spec.TaskTemplate.Placement?.Constraints ?? [],
  };
  return JSON.stringify(use);
}
