import { isDeepStrictEqual } from "node:util";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ServiceInputs } from "../../../gen/skep/ServiceInputs.ts";

// A group (`ServiceInputs`) lists services, with the compose files and variables of their last deploy.

/** Above this size, the oldest groups lose their inputs, so `skep env` leaves its changes to the next deploy. */
const earlierLengthMax = 1024 * 1024;

/**
 * Carries over the inputs (compose files and variables) of the services that a deploy skips. Requests from `skep env`
 * and rollbacks already include them.
 */
export function withEarlierInputs(
  request: CreateReleaseRequest,
  current: Release | undefined,
): CreateReleaseRequest {
  const { origin, keptServices: skippedServices } = request;
  if (!origin?.inputs) return request;
  // `skep env` sends only a delta, against the release whose number is `basedOn`.
  const isDelta = Boolean(origin.inputs.basedOn);
  if (isDelta || request.isRollback) return request;
  const { earlier: _, ...inputs } = origin.inputs;
  const groups: ServiceInputs[] = [];
  let length = 0;
  for (const recorded of current ? groupsOf(current) : []) {
    const group = groupOf(
      recorded,
      recorded.services.filter((name) => skippedServices.includes(name)),
    );
    if (group.services.length === 0) continue;
    // A group with the same inputs as this deploy needs no record of its own.
    if (isDeepStrictEqual(group, groupOf(inputs, group.services))) continue;
    length += JSON.stringify(group).length;
    const unrecorded = { ...group, stored: {}, imports: null, shell: {}, files: [] };
    groups.push(length <= earlierLengthMax ? group : unrecorded);
  }
  return {
    ...request,
    origin: { ...origin, inputs: { ...inputs, ...(groups.length > 0 && { earlier: { groups } }) } },
  };
}

/** Groups a release's services by the inputs from which they were last deployed, newest first. */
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
