import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { RollbackPreviewJson } from "../../api/wire/console-cluster.ts";
import type { RevisionJson } from "../../api/wire/revision.ts";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { ClusterError, failedPrecondition } from "../../base/errors.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { compareSpecs } from "../../project/plan/compare-specs.ts";
import { withCurrentReplicas } from "../../project/plan/plan-stack.ts";
import { changeLines } from "../../project/plan/print-diff.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { guardedWrite } from "../guard/guarded-writes.ts";
import { type OperationSession, warning } from "../session.ts";
import { readMask } from "../stacks/stored-values.ts";
import type { WaitChoice } from "../wait/await-outcome.ts";
import { waitForService } from "../wait/wait.ts";
import type { ServiceSession } from "./service-event.ts";

export interface RevisionOptions extends WaitChoice {
  /** Throws FAILED_PRECONDITION unless this is the service's current revision. */
  readonly ifRevision?: number | undefined;
}

export interface RollbackOptions extends RevisionOptions, ChangeGuardFlags {
  /** The revision to restore, in place of the default target. */
  readonly to?: number | undefined;
  readonly restoreValues?: boolean;
}

/** Restores an earlier revision of a service, and waits until it has converged. */
export async function rollBackService(
  session: ServiceSession,
  name: string,
  options: RollbackOptions,
): Promise<void> {
  const { to, restoreValues, detach, quiet = false } = options;
  const { services } = session.client;
  const service = await inspectAtRevision(session, name, options);
  const { target } = await readRevisions(session, service, to);
  const { Warnings } = await guardedWrite(
    session,
    options,
    (extras) =>
      services.update(service.ID, service.Spec, {
        ...extras,
        version: service.Version.Index,
        rollback: to ?? "previous",
        ...(restoreValues && { restoreValues }),
      }),
    { noun: "rollback" },
  );
  if (target !== undefined) {
    // The leader keeps some of today's settings, so only its result shows what has changed.
    const diff = await diffTo(session, service, (await services.inspect(service.ID)).Spec);
    if (diff) session.emit({ kind: "revision-restored", name: service.Spec.Name, target, diff });
  }
  // The leader itself warns of a revision that has failed.
  const risk = target?.Outcome === "failed" ? undefined : restoreRisk(service.Spec.Name, target);
  for (const text of [...(Warnings ?? []), ...(risk ? [risk] : [])]) session.emit(warning(text));
  session.emit({ kind: "service-written", name });
  if (!detach) await waitForService(session, service.ID, { quiet, rollback: true });
}

/** What `rollBackService` would change. */
export async function previewRollback(
  session: OperationSession,
  name: string,
  to: number | undefined,
): Promise<RollbackPreviewJson> {
  const service = await session.client.services.inspect(name);
  const { Spec, PreviousSpec = Spec } = service;
  const { current, target } = await readRevisions(session, service, to);
  const chosen = to === undefined ? undefined : target?.Spec;
  if (to !== undefined && !chosen)
    throw new ClusterError("NOT_FOUND", `Revision ${to} is gone, or you may not restore it.`);
  const restored = chosen && { ...chosen, Mode: Spec.Mode.Replicated ? Spec.Mode : chosen.Mode };
  return {
    diff: await diffTo(session, service, restored ?? PreviousSpec),
    ifRevision: current?.Number,
    risk: restoreRisk(Spec.Name, target),
  };
}

/** Continues a paused update or rollback, and waits until the service has converged. */
export async function resumeUpdate(
  session: ServiceSession,
  name: string,
  options: RevisionOptions,
): Promise<void> {
  const { ID, UpdateStatus } = await inspectAtRevision(session, name, options);
  await session.client.services.resume(ID);
  session.emit({ kind: "service-written", name });
  const rollback = UpdateStatus?.State?.startsWith("rollback") === true;
  if (!options.detach)
    await waitForService(session, ID, { quiet: options.quiet ?? false, rollback });
}

/** Says why a revision may not work if it is restored. */
export function restoreRisk(
  name: string,
  revision: Pick<RevisionJson, "Number" | "Outcome" | "LeftFailing" | "IsCurrent"> | undefined,
): string | undefined {
  if (revision === undefined || revision.IsCurrent) return undefined;
  const title = `revision ${revision.Number} of service ${name}`;
  if (revision.Outcome === "failed") return `${title} has failed`;
  return revision.LeftFailing ? `${title} was failing when a rollback replaced it` : undefined;
}

async function inspectAtRevision(
  { client }: OperationSession,
  name: string,
  { ifRevision }: RevisionOptions,
): Promise<ServiceJson> {
  const service = await client.services.inspect(name);
  if (ifRevision === undefined) return service;
  const current = (await client.services.revisions(service.ID)).find(({ IsCurrent }) => IsCurrent);
  if (current?.Number === ifRevision) return service;
  const { Name } = service.Spec;
  throw failedPrecondition(
    `service ${Name} is at revision ${current?.Number}, not ${ifRevision}, so nothing was changed; to see what has happened, run \`skep service history ${Name}\``,
  );
}

async function readRevisions(
  { client }: OperationSession,
  { ID }: ServiceJson,
  to: number | undefined,
) {
  const listed = client.services.revisions(ID);
  // A rollback to the default target also works with dockerd, which has no revisions.
  const revisions = await (to === undefined ? listed.catch(ignoring(403, 404)) : listed);
  return {
    current: revisions?.find(({ IsCurrent }) => IsCurrent),
    target: revisions?.find((revision) =>
      to === undefined ? revision.IsTarget : revision.Number === to,
    ),
  };
}

// The changed fields as `stack diff` prints them, with the stack's stored values masked.
async function diffTo(
  session: OperationSession,
  service: ServiceJson,
  restored: ServiceSpecJson,
): Promise<string> {
  const networks = await session.client.networks.list();
  const networkNameOf = (id: string) => networks.find(({ Id }) => Id === id)?.Name;
  const changes = compareSpecs(service.Spec, withCurrentReplicas(restored, service), networkNameOf);
  const diff = changeLines(changes, "").join("\n");
  const stack = service.Spec.Labels[stackLabel];
  return stack && diff ? (await readMask(session, stack))(diff) : diff;
}
