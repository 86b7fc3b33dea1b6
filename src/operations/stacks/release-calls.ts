import { randomUUID } from "node:crypto";
import {
  isReleaseInProgress,
  type ReleaseCreatedJson,
  type ReleaseJson,
  type ReleaseOptionsJson,
  type ReleaseRequestJson,
} from "../../api/wire/release.ts";
import { clientName } from "../../client/connection/client-name.ts";
import { hasRegistryLogins } from "../../client/connection/registry-auth.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { imageOf } from "../../project/plan/resolve-images.ts";
import { withRetry } from "../retry-request.ts";
import type { OperationSession } from "../session.ts";
import { delegateRegistryLogins, imagesOf } from "./delegate-logins.ts";

/** The releases of a stack without their specs, newest first. */
export function listReleases(session: OperationSession, stack: string): Promise<ReleaseJson[]> {
  return session.client.releases.list(stack);
}

export function getRelease(
  session: OperationSession,
  stack: string,
  number: number,
  { isBrief = false } = {},
): Promise<ReleaseJson> {
  return session.client.releases.inspect(stack, String(number), { brief: isBrief });
}

/** Requests a deploy or, with `to`, a rollback. Retries across leader changes; `RequestID` makes that idempotent. */
export async function createRelease(
  session: OperationSession,
  stack: string,
  request: ReleaseRequestJson | ReleaseOptionsJson,
  {
    isDryRun,
    to,
    headers,
  }: Pick<RequestExtras, "headers"> & {
    readonly isDryRun: boolean;
    readonly to?: number | undefined;
  },
): Promise<ReleaseCreatedJson> {
  const { deploy, dryRunDeploy, rollBack, dryRunRollBack } = session.client.releases;
  const body = { ...request, RequestID: randomUUID(), Client: clientName() };
  const isDeploy = to === undefined && "Services" in body;
  if (!isDryRun && (await hasRegistryLogins())) {
    // Built images need no login. For a rollback, only a dry run reveals the images.
    const images = isDeploy
      ? body.Services.flatMap(({ Spec, BuildKey }) => (BuildKey ? [] : imageOf(Spec)))
      : imagesOf((await withRetry(session, () => dryRunRollBack(stack, body, { to }))).Release);
    await delegateRegistryLogins(session, stack, images);
  }
  const sendDeploy = isDryRun ? dryRunDeploy : deploy;
  const sendRollback = isDryRun ? dryRunRollBack : rollBack;
  return await withRetry(session, () =>
    isDeploy ? sendDeploy(stack, body, { headers }) : sendRollback(stack, body, { to, headers }),
  );
}

/** Undoes a release. Rejects unless it is being deployed. */
export async function cancelRelease(
  session: OperationSession,
  stack: string,
  number: number,
): Promise<void> {
  await session.client.releases.cancel(stack, { Client: clientName(), Release: number });
}

/** Throws the leader's error if a release of the stack is being deployed. */
export function throwIfReleaseInProgress([newest]: readonly ReleaseJson[]): void {
  if (newest === undefined || !isReleaseInProgress(newest)) return;
  const { Number: number, Stack, User } = newest;
  const text = `release ${number} of stack ${Stack}, by ${User}, is being deployed; try again when it has ended, or undo it with \`skep stack rollback ${Stack} --cancel ${number}\``;
  throw new ApiError(409, text, "stack-busy");
}
