import { isJob, isUp, type ServiceJson } from "../../api/wire/service.ts";
import { errorMessage } from "../../base/errors.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { fetchLines } from "../../client/text/fetch-texts.ts";
import { progressReporter } from "../progress.ts";
import { type OperationSession, warning } from "../session.ts";
import { awaitOutcome, routesOfServices } from "./await-outcome.ts";
import { type ChangeState, followUpGraceMs } from "./outcome.ts";
import { readTaskFetches } from "./task-fetches.ts";

/** A task without a health check runs for a moment even if it crashes on its data. */
const stableMs = 2_000;
/** After this time, the command names the services that are still starting, and ends. */
const waitMaxMs = 120_000;

interface RestartWait {
  readonly quiet?: boolean;
  readonly untilMs?: number;
  /** Set if the command prints its result afterwards. Otherwise a log gets nothing, since scripts may read the last line. */
  readonly logsFetches?: boolean;
}

/**
 * Waits for the services whose tasks a command has stopped as a side effect, such as by moving their volume. The
 * command's own work has succeeded, so this only warns about what does not run, and never rejects.
 */
export async function waitForRestarts(
  session: OperationSession,
  isAffected: (service: ServiceJson) => boolean,
  { quiet = false, untilMs, logsFetches }: RestartWait = {},
): Promise<void> {
  const showProgress = progressReporter(session);
  let upSinceMs: number | undefined;
  const observe = async () => {
    const services = (await session.client.services.list({ status: true })).filter(isAffected);
    const awaited = services.filter(isAwaited);
    const down = awaited.filter((service) => !isUp(service));
    upSinceMs = down.length === 0 ? (upSinceMs ?? session.now()) : undefined;
    const isStable = upSinceMs !== undefined && session.now() - upSinceMs >= stableMs;
    const lineOf = (service: ServiceJson) =>
      `service ${service.Spec.Name} ${down.includes(service) ? "does not run yet" : "runs"}`;
    if (!quiet) {
      const fetches = fetchLines(await readTaskFetches(session, new Set(down.map(({ ID }) => ID))));
      showProgress([...awaited.map(lineOf), ...fetches.lines], logsFetches ? fetches.logLines : []);
    }
    const change: ChangeState =
      awaited.length === 0 || isStable
        ? { kind: "done" }
        : { kind: "working", blockers: down.map(({ Standing }) => Standing?.Blocker) };
    return { change, routes: routesOfServices(awaited), value: services };
  };
  try {
    const limits = {
      graceMs: followUpGraceMs,
      untilMs: Math.min(untilMs ?? Number.POSITIVE_INFINITY, session.now() + waitMaxMs),
    };
    const { outcome, value: services } = await awaitOutcome(session, observe, limits);
    const causes = outcome?.kind === "blocked" && outcome.part === "tasks" ? outcome.causes : [];
    for (const text of [...causes, ...notRunningMessages(services, causes)])
      session.emit(warning(escapeControl(text)));
  } catch (error) {
    session.emit(
      warning(`cannot tell whether the services run again: ${escapeControl(errorMessage(error))}`),
    );
  }
}

/** A message for each service that does not run, unless one of `reported` is about it. */
export function notRunningMessages(
  services: readonly ServiceJson[],
  reported: readonly string[],
): string[] {
  return services.flatMap((service) => {
    const { Spec, Stopped, Standing } = service;
    if (isJob(Spec) || Standing === undefined) return [];
    if (Stopped) return `service ${Spec.Name} stays stopped until "skep stack start" starts it`;
    const cause = Standing.Blocker?.Cause;
    const isReported = cause !== undefined && reported.some((text) => text.startsWith(cause));
    if (isReported || isUp(service)) return [];
    const problem = Standing.Problem || `service ${Spec.Name} does not run yet`;
    return `${problem}; to see its tasks, run "skep service ps ${Spec.Name}"`;
  });
}

function isAwaited({ Spec, Stopped, Standing }: ServiceJson): boolean {
  return !isJob(Spec) && !Stopped && Standing !== undefined && !Standing.GivenUpTaskID;
}
