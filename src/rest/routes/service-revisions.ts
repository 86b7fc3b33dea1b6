import type { RevisionJson } from "../../api/wire/revision.ts";
import { must } from "../../base/assert.ts";
import { errorMessage, failedPrecondition } from "../../base/errors.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { shownImageOf } from "../../model/images/followed-tag.ts";
import { parseRegistryAuth } from "../../model/images/registry-auth.ts";
import { nameOf } from "../../model/object-name.ts";
import { specOfRevision } from "../../model/specs/revisions.ts";
import { badRequest, clusterGet } from "../http/http-error.ts";
import { queryFlag } from "../http/query.ts";
import { ok, type Reply } from "../http/reply.ts";
import { param, type RestContext, type RestRequest } from "../http/request.ts";
import { NetworkNames } from "../network-names.ts";
import { swapFormOf } from "../translate/fields/swap.ts";
import { timestampJson } from "../translate/fields/time.ts";
import { serviceSpecJson } from "../translate/services/service-spec.ts";
import { registryTimeoutMs } from "./images/resolve-name.ts";
import { changedFields } from "./manual-edit.ts";

const outcomeNames = {
  REVISION_OPEN: "open",
  REVISION_COMPLETED: "completed",
  REVISION_FAILED: "failed",
} as const;
const causeNames = {
  CAUSE_UPDATE: "update",
  CAUSE_ROLLBACK: "rollback",
  CAUSE_AUTOMATIC_ROLLBACK: "automatic-rollback",
  CAUSE_ABANDONED_ROLLBACK: "abandoned-rollback",
} as const;

/** GET /services/{id}/revisions */
export async function listRevisions(request: RestRequest, context: RestContext): Promise<Reply> {
  const service = await getWithRevisions(context, param(request, "id"));
  const { revisions, target } = must(service.revisionHistory, "the revisions");
  const networkNames = new NetworkNames(context.backend.cluster);
  const list: RevisionJson[] = [];
  for (const [index, revision] of revisions.entries()) {
    const spec = must(revision.spec, "the revision's spec");
    const before = revisions[index - 1];
    // Scaling makes no revision, so the replica count is not compared.
    const comparable = before?.number === revision.number - 1 && before.spec;
    const changes = comparable
      ? await changedFields(context, { ...comparable, replicated: spec.replicated ?? null }, spec)
      : [];
    list.unshift({
      Number: revision.number,
      Outcome: outcomeNames[revision.outcome],
      CreatedAt: timestampJson(revision.createdAt),
      Author: revision.author,
      Release: revision.release,
      Cause: causeNames[revision.cause],
      Restores: revision.restores,
      LeftFailing: revision.leftFailing,
      IsCurrent: index === revisions.length - 1,
      IsTarget: revision.number === target,
      Changes: (await networkNames.inChanges(changes)).map(([field]) => field),
      Image: shownImageOf(spec.task?.container),
      Spec: serviceSpecJson(spec, swapFormOf(request)),
    });
  }
  return ok(list);
}

/** Reads the parameter `rollback` of an update. `rollbackTo` is 0 unless it names a revision. */
export function readRollback(query: URLSearchParams): { isRollback: boolean; rollbackTo: number } {
  const text = query.get("rollback") || "none";
  if (/^[1-9]\d{0,14}$/.test(text)) return { isRollback: true, rollbackTo: Number(text) };
  if (text === "none" || text === "previous")
    return { isRollback: text === "previous", rollbackTo: 0 };
  throw badRequest(
    `invalid rollback "${text}": use "previous", "none" or the number of a revision`,
  );
}

/** Reads the parameter `restoreValues` of an update. Throws status 400. */
export function readRestoreValues(query: URLSearchParams, isRollback: boolean): boolean {
  const restoresValues = queryFlag(query, "restoreValues");
  if (restoresValues && !isRollback) throw badRequest("restoreValues needs the parameter rollback");
  return restoresValues;
}

/**
 * The spec that a rollback to a revision restores. Throws FAILED_PRECONDITION if its image is gone: only the rollback
 * target keeps its image from being pruned.
 */
export async function restorableSpec(
  context: RestContext,
  ref: string,
  number: number,
): Promise<ServiceSpec> {
  const service = await getWithRevisions(context, ref);
  const spec = specOfRevision(service, number);
  const { image = "", registryAuth } = spec.task?.container ?? {};
  const { swarmImages, images } = context.backend.node;
  if (image === service.spec?.task?.container?.image || swarmImages.has(image)) return spec;
  try {
    const signal = AbortSignal.timeout(registryTimeoutMs);
    await images.resolveDigest(image, parseRegistryAuth(registryAuth), signal);
    return spec;
  } catch (error) {
    throw failedPrecondition(
      `revision ${number} of service ${nameOf(service)} needs the image ${image}, which no node has; its registry does not provide it (${errorMessage(error)}); pull or load that image on a node, or choose another revision`,
    );
  }
}

async function getWithRevisions({ backend }: RestContext, ref: string): Promise<Service> {
  const call = backend.cluster.getService({ ref, withRevisions: true });
  return must((await clusterGet("service", ref, call)).service, `service ${ref}`);
}
