import { isDeepStrictEqual } from "node:util";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ServiceInputs } from "../../../../gen/skep/ServiceInputs.ts";

/** Beyond this size, the services that were deployed longest ago share the inputs of the last deploy. */
const earlierLengthMax = 1024 * 1024;

/**
 * Pure: the request of a deploy, in which the services that it leaves out keep their inputs. `skep env` and rollbacks
 * bring those themselves.
 */
export function withEarlierInputs(
  request: CreateReleaseRequest,
  present: Release | undefined,
): CreateReleaseRequest {
  const { origin, keptServices } = request;
  if (!origin?.inputs || origin.inputs.basedOn || request.isRollback) return request;
  const { earlier: _, ...given } = origin.inputs;
  // A request without versions of build secrets inherits them, because later builds need them.
  const builds = given.builds ?? (hasSecretVersions(present) && present?.origin?.inputs?.builds);
  const inputs = { ...given, ...(builds && { builds }) };
  const groups: ServiceInputs[] = [];
  let length = 0;
  for (const recorded of present ? groupsOf(present) : []) {
    const group = groupOf(
      recorded,
      recorded.services.filter((name) => keptServices.includes(name)),
    );
    if (group.services.length === 0 || !group.files.some(({ kind }) => kind === "compose"))
      continue;
    if (isDeepStrictEqual(group, groupOf(inputs, group.services))) continue;
    length += JSON.stringify(group).length;
    if (length <= earlierLengthMax) groups.push(group);
  }
  return {
    ...request,
    origin: { ...origin, inputs: { ...inputs, ...(groups.length > 0 && { earlier: { groups } }) } },
  };
}

export function hasSecretVersions(release: Release | undefined): boolean {
  return Object.keys(release?.origin?.inputs?.builds?.secretVersions ?? {}).length > 0;
}

function groupsOf({ origin, steps }: Release): ServiceInputs[] {
  if (!origin?.inputs) return [];
  const earlier = origin.inputs.earlier?.groups ?? [];
  const leftOut = new Set(earlier.flatMap(({ services }) => services));
  const others = steps.flatMap(({ name, spec }) => (spec && !leftOut.has(name) ? name : []));
  return [groupOf(origin.inputs, others), ...earlier];
}

function groupOf(
  { stored, imports, shell, folder, profiles, files }: Omit<ServiceInputs, "services">,
  services: string[],
): ServiceInputs {
  return { services, stored, ...(imports && { imports }), shell, folder, profiles, files };
}
