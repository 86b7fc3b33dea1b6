import type { ReleaseJson } from "../../api/wire/release.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { Interrupted } from "../exit-code.ts";
import { Progress } from "../output/progress.ts";
import { patiently } from "../patiently.ts";
import { pause } from "../pause.ts";
import { type Lapse, lapsesOf } from "../rollout/lapses.ts";
import { warnOfObsoleteTasks } from "../rollout/unconfirmed-stops.ts";
import type { Session } from "../session.ts";
import { listStanding } from "../stacks/stack-state.ts";
import { escapeControlInLines } from "../text/escape-control.ts";
import { warnOfConflicts } from "./file-conflicts.ts";

const pollMs = 300;
/** A service that is between two tasks gets so long to come back, and must then stay up for `steadyMs`. */
const comebackMs = 15_000;
const steadyMs = 5_000;

export interface Outcome {
  readonly isUnchanged: boolean;
  /** How long a service may be without progress; 0 if the command neither waits nor fails. */
  readonly timeoutMs: number;
  /** The services that the user has left out of this deploy. They do not fail it. */
  readonly untouched: readonly string[];
  /** The services as they were read a moment ago, if nothing was changed since. */
  readonly seen?: ServiceJson[] | undefined;
}

/** Says whether the present release is serving, and resolves with whether all runs. Rejects if a deployed service is down. */
export async function reportServing(
  session: Session,
  release: ReleaseJson,
  outcome: Outcome,
): Promise<boolean> {
  const { isUnchanged, timeoutMs } = outcome;
  const title = `${release.Number} of stack ${release.Stack}`;
  const [services, caveat] = await Promise.all([
    settledServices(session, release, outcome),
    isUnchanged ? undefined : warnOfObsoleteTasks(session, "stack", release.Stack),
  ]);
  await warnOfConflicts(session, services);
  const lapses = lapsesOf(release, services);
  const broken = isUnchanged
    ? []
    : release.Services.filter(({ WasBroken }) => WasBroken).map(({ Name }) => Name);
  if (lapses.length === 0) {
    for (const { Standing } of unwatched(release, services, outcome))
      if (Standing?.Problem) session.warn(escapeControlInLines(Standing.Problem));
    const warnings = routeWarnings(release, isUnchanged);
    for (const warning of warnings) session.warn(escapeControlInLines(warning));
    const flaws = [
      ...(broken.length > 0 ? [`tasks of ${broken.join(", ")} are still broken`] : []),
      ...(warnings.length > 0 ? ["Skep has not seen all its routes work"] : []),
      ...(caveat ? [caveat] : []),
    ];
    const state = flaws.length > 0 ? `deployed, but ${flaws.join(", and ")}` : "serving";
    session.print(`${isUnchanged ? "No changes: release" : "Release"} ${title} is ${state}.`);
    return true;
  }
  const head = isUnchanged
    ? `No changes, but release ${title} is not serving:`
    : `Release ${title} is deployed, but not serving:`;
  const lines = [head, ...lapses.map(lapseText)];
  if (lapses.every(({ name }) => broken.includes(name)))
    lines.push("That was broken before this release, so all its changes stay.");
  const text = escapeControlInLines(lines.join("\n"));
  if (timeoutMs > 0 && lapses.some((lapse) => isFault(lapse, outcome))) throw new Error(text);
  session.print(text);
  return false;
}

function routeWarnings({ Services }: ReleaseJson, isUnchanged: boolean): string[] {
  const when = isUnchanged ? " when it was deployed" : "; it may still be starting";
  return Services.flatMap(({ Name, FailingRoutes = [], FailsVisitors }) =>
    [
      // Many servers do not listen yet at the end of their release, which says nothing about a later day.
      ...FailingRoutes.filter(({ Status }) => Status > 0 || !isUnchanged).map(
        ({ Route, Status }) => `${Status || "nothing"} to Skep's GET of ${Route}`,
      ),
      ...(FailsVisitors ? ["5xx to all its visitors"] : []),
    ].map((what) => `service ${Name} answered ${what}${when}: see \`skep service logs ${Name}\``),
  );
}

/** A sentence for each service that keeps the release from serving now. */
export async function readLapses(session: Session, release: ReleaseJson): Promise<string[]> {
  return lapsesOf(release, await readServices(session, release)).map(lapseText);
}

async function settledServices(
  session: Session,
  release: ReleaseJson,
  outcome: Outcome,
): Promise<ServiceJson[]> {
  const { timeoutMs, seen } = outcome;
  const progress = new Progress(session);
  let services =
    seen && lapsesOf(release, seen).length === 0 ? seen : await readServices(session, release);
  let quietMs = session.now();
  // A service that keeps crashing may be up at this very moment.
  const isShaky = unwatched(release, services, outcome).some(
    ({ Standing }) => Standing?.State === "crashing",
  );
  let steadyAtMs = isShaky ? quietMs + steadyMs : 0;
  while (timeoutMs > 0) {
    const nowMs = session.now();
    const down = lapsesOf(release, services).filter((lapse) => isFault(lapse, outcome));
    if (down.length === 0 && nowMs >= steadyAtMs) break;
    if (down.length > 0) {
      const isStarting = down.every(({ service }) => service?.Standing?.State === "starting");
      if (isStarting && down.every(({ service }) => service?.Standing?.OnSchedule)) quietMs = nowMs;
      if (nowMs - quietMs >= (isStarting ? timeoutMs : Math.min(timeoutMs, comebackMs))) break;
      steadyAtMs = nowMs + steadyMs;
      progress.show(down.map(({ name }) => `${name}: waiting for it to serve`));
    }
    if (!(await pause(session.interrupted, pollMs)))
      throw new Interrupted("interrupted: `skep status` shows how the services stand");
    services = await readServices(session, release);
  }
  return services;
}

/** The services that the release has not just seen to work. */
function unwatched(
  { Services }: ReleaseJson,
  services: readonly ServiceJson[],
  { isUnchanged }: Outcome,
): ServiceJson[] {
  const names = Services.filter(
    ({ Action, WasBroken }) => isUnchanged || WasBroken || Action === "keep",
  ).map(({ Name }) => Name);
  return services.filter(({ Spec }) => names.includes(Spec.Name));
}

function isFault({ name, service }: Lapse, { untouched }: Outcome): boolean {
  return !service?.Stopped && !untouched.includes(name);
}

function lapseText({ name, service }: Lapse): string {
  if (service === undefined) return `service ${name} was removed`;
  if (service.Stopped) return `service ${name} is stopped`;
  return service.Standing?.Problem || `service ${name} has no running task`;
}

function readServices(session: Session, { Stack }: ReleaseJson): Promise<ServiceJson[]> {
  return patiently(session, () => listStanding(session, Stack));
}
