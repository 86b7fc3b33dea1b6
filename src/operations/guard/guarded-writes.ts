import { everyFinding, noticeKinds } from "../../api/syntax/findings.ts";
import type { DryRunResponseJson } from "../../api/wire/dry-run.ts";
import { acceptHeader, type GuardFindingJson, guardHeader } from "../../api/wire/guard.ts";
import type { DryRunJson } from "../../api/wire/requests.ts";
import { ApiError, ignoring } from "../../client/routes/api-error.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { type OperationSession, warning } from "../session.ts";
import { type ChangeGuardFlags, chooseAction } from "./choose-action.ts";
import { nameOf, type ReviewOptions, reviewFindings } from "./review-findings.ts";

/** How often a write is sent. Each repeat follows findings that a concurrent change has brought. */
const attemptsMax = 5;

/**
 * Sends a write that accepts only the findings that the user has accepted, by a flag or in `reviewed`. If the leader
 * finds others, has the user review them, and sends the write again.
 */
export async function guardedWrite<T>(
  session: OperationSession,
  flags: ChangeGuardFlags,
  write: (extras: RequestExtras) => Promise<T>,
  options?: ReviewOptions,
  reviewed: readonly GuardFindingJson[] = [],
): Promise<T> {
  const accepted = [...reviewed];
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await write({
        ...onlyAccepting(flags, accepted),
        onWarning: (text) => session.emit(warning(text)),
      });
    } catch (error) {
      if (!(error instanceof ApiError) || error.findings.length === 0 || attempt === attemptsMax)
        throw error;
      await reviewFindings(session, error.findings, flags, options);
      accepted.push(...error.findings);
    }
  }
}

/** Request options with which the leader rejects a write that has any other finding than these. */
export function onlyAccepting(
  { accept = [] }: ChangeGuardFlags,
  findings: readonly GuardFindingJson[] = [],
): RequestExtras {
  // The previous release names no findings, so only turning the check off accepts them.
  const mode = findings.every(({ Name }) => Name) ? "reject" : "skip";
  const { headers } = accepting([...accept, ...findings.map(nameOf)]);
  return { headers: { ...headers, [guardHeader]: mode } };
}

/**
 * Request options for the writes of a series whose dry run had these findings. The states in between may have notices
 * that the outcome lacks, but the leader still refuses other harm.
 */
function afterReview(
  { accept = [] }: ChangeGuardFlags,
  findings: readonly GuardFindingJson[],
): RequestExtras {
  return accepting([...accept, ...findings.map(nameOf), ...noticeKinds.map((kind) => `${kind}:*`)]);
}

/** Request options for writes that nobody has reviewed. Their accepted findings come back as warnings. */
export function withoutReview(session: OperationSession, flags: ChangeGuardFlags): RequestExtras {
  const acceptsAll = chooseAction({ flags, canAsk: false, effect: "harm" }) === "warn";
  const names = acceptsAll ? [everyFinding] : (flags.accept ?? []);
  return { ...accepting(names), onWarning: (text) => session.emit(warning(text)) };
}

/**
 * Resolves with the request options for a command that stops, scales down or removes services. Only `--on-undo refuse`
 * objects to that, and then all services are reviewed first, so that a refusal changes none of them.
 */
export async function guardShutdown(
  session: OperationSession,
  flags: ChangeGuardFlags,
  describe: () => Promise<Partial<DryRunJson>>,
): Promise<RequestExtras> {
  const mayRefuse = chooseAction({ flags, canAsk: false, effect: "purpose" }) === "refuse";
  const findings = mayRefuse ? (await preflight(session, await describe()))?.Findings : undefined;
  if (findings === undefined) return withoutReview(session, flags);
  await reviewFindings(session, findings, flags);
  return afterReview(flags, findings);
}

/** Dry-runs a series of writes. Undefined on dockerd, and on errors that the real writes will report more clearly. */
function preflight(
  session: OperationSession,
  change: Partial<DryRunJson>,
): Promise<DryRunResponseJson | undefined> {
  return session.client.services
    .dryRun({ Services: [], RemovedServices: [], Secrets: [], ...change })
    .catch(ignoring(400, 403, 404, 405, 413, 501));
}

function accepting(answers: readonly string[]): RequestExtras {
  // Notes may hold characters that a header cannot.
  const names = new Set(answers.map((answer) => answer.replace(/ .*/, "")));
  return names.size === 0 ? {} : { headers: { [acceptHeader]: [...names].join(",") } };
}
