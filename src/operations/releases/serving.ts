import { findOutages, type ServiceOutage } from "../../api/wire/outages.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";
import { progressReporter } from "../progress.ts";
import { withRetry } from "../retry-request.ts";
import { Interrupted, notice, type OperationSession, warning } from "../session.ts";
import { listServicesWithStatus } from "../stacks/stack-state.ts";
import { awaitOutcome, routesOfServices } from "../wait/await-outcome.ts";
import type { ChangeState, GracePeriods, Outcome } from "../wait/outcome.ts";
import { warnOfObsoleteTasks } from "../wait/unconfirmed-stops.ts";
import { warnOfConflicts } from "./file-conflicts.ts";

/** Grace period for a service whose task is being replaced. It must then stay up for `stableMs`. */
const recoveryGraceMs = 15_000;
const stableMs = 5_000;

export interface ServingCheckOptions {
  /** The deploy changed nothing, so `release` is the one that was already current. */
  readonly isUnchanged: boolean;
  /** How long a service may make no progress. 0 means only report, without waiting or failing. */
  readonly timeoutMs: number;
  readonly graceMs: GracePeriods;
  /** Services excluded from this deploy. Their state cannot fail it. */
  readonly untouched: readonly string[];
  /** A recent service listing, to save a request if nothing has changed since. */
  readonly recentServices?: ServiceJson[] | undefined;
}

/**
 * Reports whether the current release is serving, and resolves with whether all its services are up. Rejects if a
 * deployed service is down.
 */
export async function reportServing(
  session: OperationSession,
  release: ReleaseJson,
  options: ServingCheckOptions,
): Promise<boolean> {
  const { isUnchanged, timeoutMs, untouched } = options;
  const title = `${release.Number} of stack ${release.Stack}`;
  const [{ outcome, services }, caveat] = await Promise.all([
    waitUntilSettled(session, release, options),
    isUnchanged ? undefined : warnOfObsoleteTasks(session, "stack", release.Stack),
  ]);
  await warnOfConflicts(session, services);
  const outages = findOutages(release, services, untouched);
  const lacksRoutes = outcome.kind === "blocked" && outcome.part === "routes";
  const brokenBefore = isUnchanged
    ? []
    : release.Services.filter(({ WasBroken }) => WasBroken).map(({ Name }) => Name);
  if (outages.length === 0) {
    // `Standing` is the service's health, as evaluated by the manager.
    for (const { Standing } of unverifiedServices(release, services, options))
      if (Standing?.Problem) session.emit(warning(escapeControlInLines(Standing.Problem)));
    const warnings = routeWarnings(release, isUnchanged);
    for (const text of warnings) session.emit(warning(escapeControlInLines(text)));
    const caveats = [
      ...(brokenBefore.length > 0 ? [`tasks of ${brokenBefore.join(", ")} are still broken`] : []),
      ...(warnings.length > 0 ? ["Skep has not seen all its routes work"] : []),
      ...(lacksRoutes ? ["not all proxies have its routes"] : []),
      ...(caveat ? [caveat] : []),
    ];
    const state = caveats.length > 0 ? `deployed, but ${caveats.join(", and ")}` : "serving";
    session.emit(
      notice(`${isUnchanged ? "No changes: release" : "Release"} ${title} is ${state}.`),
    );
    return true;
  }
  const head = isUnchanged
    ? `No changes, but release ${title} is not serving:`
    : `Release ${title} is deployed, but not serving:`;
  const lines = [head, ...outages.map(outageText)];
  if (outcome.kind === "blocked" && outcome.part === "tasks") lines.push(...outcome.causes);
  if (outages.every(({ name }) => brokenBefore.includes(name)))
    lines.push("That was broken before this release, so all its changes stay.");
  const text = escapeControlInLines(lines.join("\n"));
  if (timeoutMs > 0 && outages.some((outage) => failsDeploy(outage, options)))
    throw new Error(text);
  session.emit(notice(text));
  return false;
}

function routeWarnings({ Services }: ReleaseJson, isUnchanged: boolean): string[] {
  const when = isUnchanged ? " when it was deployed" : "; it may still be starting";
  return Services.flatMap(({ Name, FailingRoutes = [], FailsVisitors }) =>
    [
      // Status 0 means no response. Many servers are not yet listening when their release ends, so do not repeat that
      // on later deploys.
      ...FailingRoutes.filter(({ Status }) => Status > 0 || !isUnchanged).map(
        ({ Route, Status }) => `${Status || "nothing"} to Skep's GET of ${Route}`,
      ),
      ...(FailsVisitors ? ["5xx to all its visitors"] : []),
    ].map((what) => `service ${Name} answered ${what}${when}: see \`skep service logs ${Name}\``),
  );
}

/** A sentence for each service that keeps the release from serving now. */
export async function readOutageMessages(
  session: OperationSession,
  release: ReleaseJson,
  untouched: readonly string[] = [],
): Promise<string[]> {
  return findOutages(release, await readServices(session, release), untouched).map(outageText);
}

async function waitUntilSettled(
  session: OperationSession,
  release: ReleaseJson,
  options: ServingCheckOptions,
): Promise<{ outcome: Outcome; services: ServiceJson[] }> {
  const { timeoutMs, graceMs, recentServices } = options;
  const showProgress = progressReporter(session);
  let unused =
    recentServices && findOutages(release, recentServices, options.untouched).length === 0
      ? recentServices
      : undefined;
  let lastProgressAtMs = session.now();
  let stableAtMs: number | undefined;
  const changeOf = (services: ServiceJson[], nowMs: number): ChangeState => {
    // A crash-looping service may happen to be up right now.
    const isCrashLooping = unverifiedServices(release, services, options).some(
      ({ Standing }) => Standing?.State === "crashing",
    );
    stableAtMs ??= isCrashLooping ? nowMs + stableMs : 0;
    const down = findOutages(release, services).filter((outage) => failsDeploy(outage, options));
    if (down.length === 0) return { kind: nowMs >= stableAtMs ? "done" : "working" };
    const standings = down.map(({ service }) => service?.Standing);
    const isStarting = standings.every((standing) => standing?.State === "starting");
    // `OnSchedule` means that the wait is expected, as during a pull or a volume transfer.
    if (isStarting && standings.every((standing) => standing?.OnSchedule)) lastProgressAtMs = nowMs;
    const limitMs = isStarting ? timeoutMs : Math.min(timeoutMs, recoveryGraceMs);
    if (nowMs - lastProgressAtMs >= limitMs) return { kind: "done" }; // The caller reports the outages.
    stableAtMs = nowMs + stableMs;
    showProgress(down.map(({ name }) => `${name}: waiting for it to serve`));
    return { kind: "working", blockers: standings.map((standing) => standing?.Blocker) };
  };
  const observe = async () => {
    const value = unused ?? (await listServicesWithStatus(session, release.Stack));
    unused = undefined;
    if (timeoutMs === 0) return { change: { kind: "done" } as const, value };
    return { change: changeOf(value, session.now()), routes: routesOfServices(value), value };
  };
  const { outcome, value: services } = await awaitOutcome(session, observe, { graceMs });
  if (outcome !== undefined) return { outcome, services };
  throw new Interrupted("interrupted: `skep status` shows how the services stand");
}

/** The services whose health this release did not verify. */
function unverifiedServices(
  { Services }: ReleaseJson,
  services: readonly ServiceJson[],
  { isUnchanged }: ServingCheckOptions,
): ServiceJson[] {
  const names = Services.filter(
    ({ Action, WasBroken }) => isUnchanged || WasBroken || Action === "keep",
  ).map(({ Name }) => Name);
  return services.filter(({ Spec }) => names.includes(Spec.Name));
}

function failsDeploy(
  { name, service }: ServiceOutage,
  { untouched }: ServingCheckOptions,
): boolean {
  return !service?.Stopped && !untouched.includes(name);
}

function outageText({ name, service }: ServiceOutage): string {
  if (service === undefined) return `service ${name} was removed`;
  if (service.Stopped) return `service ${name} is stopped`;
  return service.Standing?.Problem || `service ${name} has no running task`;
}

function readServices(session: OperationSession, { Stack }: ReleaseJson): Promise<ServiceJson[]> {
  return withRetry(session, () => listServicesWithStatus(session, Stack));
}
