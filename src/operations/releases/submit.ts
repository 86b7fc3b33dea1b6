import type { GuardFindingJson } from "../../api/wire/guard.ts";
import type {
  ReleaseCreatedJson,
  ReleaseOptionsJson,
  ReleaseRequestJson,
} from "../../api/wire/release.ts";
import { retry } from "../../base/async/retry.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import { invalid, parseDuration } from "../../project/values/values.ts";
import type { UndoGuard } from "../checkout/undo-guard.ts";
import { type ChangeGuardFlags, mayAsk } from "../guard/choose-action.ts";
import { clientFindings } from "../guard/client-findings.ts";
import { fetchOnUndoSetting } from "../guard/deployed-setting.ts";
import { guardedWrite, onlyAccepting } from "../guard/guarded-writes.ts";
import { reviewFindings } from "../guard/review-findings.ts";
import { Interrupted, type OperationSession, warning } from "../session.ts";
import { createRelease } from "../stacks/release-calls.ts";
import { type GracePeriods, releaseGraceMs } from "../wait/outcome.ts";
import type { ReleaseSession } from "./events.ts";

const attemptsMax = 3;
export const defaultTimeout = "10m";

/** The options that deploys, changes of variables and rollbacks share. */
export interface ReleaseOptions extends ChangeGuardFlags {
  /** Do not wait for the outcome. */
  readonly detach?: boolean;
  /** Report only the outcome. */
  readonly quiet?: boolean;
  readonly prune?: boolean;
  /** If it is given, the command waits that long even for a service that is blocked. */
  readonly waitTimeout?: string;
}

/** Validates `--wait-timeout` and returns it in nanoseconds. Throws INVALID_ARGUMENT. */
export function parseWaitTimeout({
  waitTimeout = defaultTimeout,
}: Pick<ReleaseOptions, "waitTimeout">): number {
  const nanos = parseDuration("--wait-timeout", waitTimeout);
  if (nanos >= 1e9 && nanos <= 7 * 24 * 3600e9) return nanos;
  throw invalid("--wait-timeout", waitTimeout, "between 1s and 168h");
}

/** How long a blocker may last. A user who gives `--wait-timeout` has chosen to wait that long. */
export function gracePeriodsOf({ waitTimeout }: Pick<ReleaseOptions, "waitTimeout">): GracePeriods {
  return waitTimeout === undefined ? releaseGraceMs : {};
}

/** Retries `run` if the leader reports that the stack has changed since `run` read it. */
export async function retryIfStackChanged<T>(
  session: OperationSession,
  stack: string,
  run: () => Promise<T>,
): Promise<T> {
  return await retry(run, {
    when: (error) => hasReason(error, "stack-changed"),
    attemptsMax,
    onRetry: () =>
      session.emit(warning(`stack ${stack} has changed meanwhile, so the plan is made again`)),
  });
}

interface SubmitOptions {
  readonly guard?: UndoGuard;
  /** The release to roll back to. */
  readonly to?: number;
}

/**
 * Submits a release (or a dry run) to the leader through the change guard, which confirms or refuses risky changes. If
 * the release is refused, throws without changing anything.
 */
export async function submitRelease(
  session: ReleaseSession,
  stack: string,
  request: ReleaseRequestJson | ReleaseOptionsJson,
  flags: ReleaseOptions,
  { guard, to }: SubmitOptions = {},
): Promise<ReleaseCreatedJson> {
  const { dryRun = false } = flags;
  const body = { ...request, Timeout: parseWaitTimeout(flags) };
  if (session.interrupted.aborted)
    throw new Interrupted(
      `interrupted: nothing was ${to === undefined ? "deployed" : "rolled back"}`,
    );
  if (!dryRun) session.emit({ kind: "submitting", stack });
  const send = (isDryRun: boolean, { headers }: RequestExtras) =>
    createRelease(session, stack, body, { isDryRun, to, headers });
  const setting = guard && (await resolveOnUndo(session, stack, request, guard));
  const options = {
    setting,
    noun: to === undefined ? "deploy" : "rollback",
    readsFiles: guard !== undefined,
  } as const;
  const write = (reviewed: readonly GuardFindingJson[] = []) =>
    guardedWrite(session, flags, (extras) => send(false, extras), options, reviewed);
  // The leader's own findings need no dry run.
  if (!dryRun && !mayAsk(session, flags) && !guard?.hasCandidates) return await write();
  // The answers decide which protections a rollback keeps.
  const planned = await send(true, onlyAccepting(to === undefined ? {} : flags));
  const { Unchanged, Release, Findings = [] } = planned;
  const ownFindings = guard?.undoneBy(planned) ?? [];
  const undone = clientFindings(
    stack,
    ownFindings,
    Unchanged ? [] : Release.Services,
    session.now(),
  );
  await reviewFindings(session, [...undone, ...Findings], flags, options);
  return dryRun ? planned : await write(Findings);
}

// The on-undo setting. Falls back to the deployed one if a compose file was left out, since that file may be the one
// that says `refuse`.
async function resolveOnUndo(
  session: OperationSession,
  stack: string,
  { Files = [] }: Partial<ReleaseRequestJson>,
  { setting, releases }: UndoGuard,
): Promise<OnUndo> {
  const currentRelease = releases.find(({ State }) => State === "deployed");
  const lacksFile = currentRelease?.Files.some((file) => !Files.includes(file));
  return (
    setting ?? (lacksFile ? await fetchOnUndoSetting(session, stack, releases) : undefined) ?? "ask"
  );
}
