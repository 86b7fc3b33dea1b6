import type { DryRunResponseJson } from "../../api/wire/dry-run.ts";
import { guardHeader } from "../../api/wire/guard.ts";
import type { DryRunJson } from "../../api/wire/requests.ts";
import { ApiError, ignoring } from "../../client/routes/api-error.ts";
import type { Extras } from "../../client/routes/caller.ts";
import { mayAsk } from "../input/confirm.ts";
import type { Session } from "../session.ts";
import { type ChangeGuardFlags, chooseAction } from "./choose-action.ts";
import { type ReviewOptions, reviewFindings } from "./review-findings.ts";

/** For a request whose findings the client wants to review first. */
export const unreviewed = { headers: { [guardHeader]: "reject" } };
/** For a request whose findings the user has seen. */
export const reviewed = { headers: { [guardHeader]: "skip" } };

/** Sends a write. If the leader rejects it for findings, reviews them and sends it again. */
export async function guardedWrite<T>(
  session: Session,
  flags: ChangeGuardFlags,
  write: (extras: Extras) => Promise<T>,
  options?: ReviewOptions,
): Promise<T> {
  try {
    return await write({ ...unreviewed, onWarning: session.warn });
  } catch (error) {
    if (!(error instanceof ApiError) || error.findings.length === 0) throw error;
    await reviewFindings(session, error.findings, flags, options);
    return await write({ ...reviewed, onWarning: session.warn });
  }
}

/**
 * Reviews a command that stops, scales or removes several services, so that a "no" leaves all of them alone. Resolves
 * with the extras for its writes. If nothing can stop the command, the warnings of these writes are enough.
 */
export async function guardShutdown(
  session: Session,
  flags: ChangeGuardFlags,
  describe: () => Promise<Partial<DryRunJson>>,
): Promise<Extras> {
  const mayStop = chooseAction({ flag: flags.onUndo, canAsk: mayAsk(flags) }) !== "warn";
  const findings = mayStop ? (await preflight(session, await describe()))?.Findings : undefined;
  if (findings === undefined) return { onWarning: session.warn };
  await reviewFindings(session, findings, flags, { requested: ["route", "last-task", "access"] });
  return reviewed;
}

/** The dry run of a series of writes. Undefined for a dockerd, and for errors that the writes report better. */
export function preflight(
  session: Session,
  change: Partial<DryRunJson>,
): Promise<DryRunResponseJson | undefined> {
  return session.client.services
    .dryRun({ Services: [], RemovedServices: [], Secrets: [], ...change })
    .catch(ignoring(400, 403, 404, 405, 413, 501));
}
