import { parse } from "yaml";
import type { NodeJson } from "../../api/wire/node.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { isJob, isUp } from "../../api/wire/service.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { serviceNameOf } from "../../project/names.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { guardShutdown } from "../guard/guarded-writes.ts";
import { pause } from "../pause.ts";
import { progressReporter } from "../progress.ts";
import { withRetry } from "../retry-request.ts";
import { type OperationSession, warning } from "../session.ts";
import { getRelease, listReleases } from "../stacks/release-calls.ts";
import {
  awaitOutcome,
  type Observation,
  routesOfServices,
  type WaitLimits,
} from "../wait/await-outcome.ts";
import { convergenceOf } from "../wait/convergence.ts";
import type { ChangeState, GracePeriods } from "../wait/outcome.ts";
import { isOnlyOnDownNodes, tasksByNode, warnOfUnreachable } from "../wait/unconfirmed-stops.ts";
import { startOutcome } from "./start-outcome.ts";

type Verb = "stop" | "start";

export interface StopOrStartOptions extends ChangeGuardFlags {
  readonly detach?: boolean;
  readonly timeoutMs: number;
  readonly graceMs: GracePeriods;
}

/** The leader has accepted the stop or start of a service. */
export interface SwitchEvent {
  readonly kind: "service-switched";
  readonly name: string;
}

export interface StopOrStartResult {
  /** The services that did not stop or start. */
  readonly unfinished: readonly string[];
  readonly isTimedOut: boolean;
}

const reactionMs = 200;

/** Stops or starts the `chosen` services of a stack in the order of depends_on. */
export async function stopOrStart(
  session: OperationSession<SwitchEvent>,
  verb: Verb,
  stack: string,
  chosen: readonly string[],
  { timeoutMs, graceMs, ...flags }: StopOrStartOptions,
): Promise<StopOrStartResult> {
  const currentRelease = (await listReleases(session, stack)).find(
    ({ State }) => State === "deployed",
  );
  const dependencies = await dependenciesIn(session, stack, currentRelease);
  const groups = startOrder([...new Set(chosen)], dependencies);
  const awaited = await awaitedServices(session, currentRelease, verb === "start" ? chosen : []);
  const extras =
    verb === "stop"
      ? await guardShutdown(session, flags, async () => ({ StoppedServices: chosen }))
      : {};
  const untilMs = session.now() + timeoutMs;
  const limits = { untilMs, graceMs };
  const unfinished: string[] = [];
  const skipped: string[] = [];
  const isBlocking = (name: string) =>
    skipped.includes(name) ||
    (awaited.has(name) && unfinished.includes(name) && !session.interrupted.aborted);
  // After Ctrl-C or the timeout, the remaining services are handled without waiting, so that the stack is not left half
  // stopped. However, a migration that fails or times out keeps its dependants stopped.
  for (const candidates of verb === "start" ? groups : groups.reverse()) {
    skipped.push(...candidates.filter((name) => dependencies.get(name)?.some(isBlocking)));
    const group = candidates.filter((name) => !skipped.includes(name));
    for (const name of group) {
      const post = () => session.client.services[verb](name, extras);
      await withRetry(session, post);
      session.emit({ kind: "service-switched", name });
    }
    for (const name of flags.detach ? [] : group) {
      if (!(await waitFor(session, verb, name, limits, awaited.get(name)))) unfinished.push(name);
    }
  }
  if (skipped.length > 0)
    session.emit(
      warning(
        `${skipped.join(", ")} did not start, because a service that must complete first has not; to start anyway, run \`skep stack start ${stack} ${skipped.join(" ")}\``,
      ),
    );
  return { unfinished, isTimedOut: session.now() > untilMs };
}

/** Sorts names into groups that depend only on earlier groups. Cycles are broken arbitrarily. */
export function startOrder(
  names: readonly string[],
  dependencies: ReadonlyMap<string, readonly string[]>,
): string[][] {
  const depths = new Map<string, number>();
  const depthOf = (name: string): number => {
    if (!depths.has(name)) {
      depths.set(name, 0); // Ends the recursion on a cycle.
      const depthsBelow = (dependencies.get(name) ?? []).map(depthOf);
      depths.set(name, depthsBelow.length === 0 ? 0 : Math.max(...depthsBelow) + 1);
    }
    return depths.get(name) ?? 0;
  };
  return [...new Set(names.map(depthOf))]
    .sort((a, b) => a - b)
    .map((depth) => names.filter((name) => depthOf(name) === depth));
}

/** The services that must complete before `chosen` services start, each with its existing task IDs. */
async function awaitedServices(
  { client }: OperationSession,
  currentRelease: ReleaseJson | undefined,
  chosen: readonly string[],
): Promise<Map<string, string[]>> {
  const awaited = new Map<string, string[]>();
  const steps = currentRelease?.Services.filter(({ Name }) => chosen.includes(Name)) ?? [];
  for (const { Service, Condition } of steps.flatMap(({ DependsOn }) => DependsOn)) {
    if (
      Condition !== "service_completed_successfully" ||
      !chosen.includes(Service) ||
      awaited.has(Service)
    )
      continue;
    const tasks = await client.tasks.list({ filters: encodeFilters({ service: [Service] }) });
    awaited.set(
      Service,
      tasks.map(({ ID }) => ID),
    );
  }
  return awaited;
}

// Reads depends_on from the release's compose file, because its steps record only dependencies with a condition.
async function dependenciesIn(
  session: OperationSession,
  stack: string,
  currentRelease: ReleaseJson | undefined,
): Promise<Map<string, string[]>> {
  const text = currentRelease && (await getRelease(session, stack, currentRelease.Number)).Compose;
  const services: Record<string, { depends_on?: string[] | object }> =
    parse(text ?? "", { logLevel: "silent", maxAliasCount: -1 })?.services ?? {};
  const fullName = (key: string) => serviceNameOf(stack, key);
  return new Map(
    Object.entries(services).map(([key, { depends_on: dependencies = [] }]) => [
      fullName(key),
      (Array.isArray(dependencies) ? dependencies : Object.keys(dependencies)).map(fullName),
    ]),
  );
}

// Resolves with whether the service stopped or started in time. `previousTaskIds` is set for a service that must run to
// completion.
async function waitFor(
  session: OperationSession,
  verb: Verb,
  name: string,
  limits: WaitLimits,
  previousTaskIds?: readonly string[],
): Promise<boolean> {
  const { client, interrupted } = session;
  const showProgress = progressReporter(session);
  const observe = async (): Promise<Observation<undefined>> => {
    const [service, tasks, nodes] = await Promise.all([
      client.services.inspect(name, { status: true }),
      client.tasks.list({ filters: encodeFilters({ service: [name] }) }),
      client.nodes.list(),
    ]);
    const wasReverted = verb === "stop" ? !service.Stopped : service.Stopped;
    if (wasReverted)
      throw new Error(`somebody else has ${service.Stopped ? "stopped" : "started"} ${name} again`);
    if (verb === "stop") {
      const kind = hasStopped(session, name, tasks, nodes) ? "done" : "working";
      return { change: { kind }, value: undefined };
    }
    const { errors } = convergenceOf(service, tasks, nodes);
    const state = startOutcome({
      status: service.Standing,
      isUp: isUp(service) || isJob(service.Spec),
      isAwaited: previousTaskIds !== undefined,
      hasNewTask: tasks.some(({ ID }) => !previousTaskIds?.includes(ID)),
    });
    if (state !== "done") showProgress(errors.map((text) => `${name} ${text}`));
    const changes: Record<typeof state, ChangeState> = {
      done: { kind: "done" },
      failed: { kind: "failed", message: `${name} has failed` },
      waiting: { kind: "working", blockers: [service.Standing?.Blocker] },
    };
    return { change: changes[state], routes: routesOfServices([service]), value: undefined };
  };
  // The leader needs a moment to act on the request. Until then, the tasks show the earlier state.
  if (!(await pause(interrupted, reactionMs))) return false;
  const { outcome } = await awaitOutcome(session, observe, limits);
  if (outcome?.kind !== "blocked") return outcome?.kind === "serving";
  if (outcome.part === "routes") return true;
  for (const cause of outcome.causes) session.emit(warning(escapeControl(cause)));
  return false;
}

function hasStopped(
  session: OperationSession,
  name: string,
  tasks: TaskJson[],
  nodes: NodeJson[],
): boolean {
  const remainingByNode = tasksByNode(tasks, nodes);
  if (!isOnlyOnDownNodes(remainingByNode)) return false;
  warnOfUnreachable(session, `service ${name}`, remainingByNode);
  return true;
}
