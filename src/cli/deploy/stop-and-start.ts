import type { Command } from "commander";
import { parse } from "yaml";
import type { NodeJson } from "../../api/wire/node.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import { explainOldDaemon } from "../../client/connection/older-versions/old-daemon.ts";
import { serviceNameOf } from "../../project/names.ts";
import { type ChangeGuardFlags, withChangeGuardFlags } from "../guard/choose-action.ts";
import { guardShutdown } from "../guard/guarded-writes.ts";
import { Progress } from "../output/progress.ts";
import { patiently } from "../patiently.ts";
import { pacedPause } from "../pause.ts";
import { type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { namesInStack, stackAndServices } from "../project/stack-and-services.ts";
import { convergenceOf } from "../rollout/convergence.ts";
import { isJob } from "../rollout/judge.ts";
import { isOnlyOnDownNodes, tasksByNode, warnOfUnreachable } from "../rollout/unconfirmed-stops.ts";
import { filterQuery, type OpenSession, type Session } from "../session.ts";
import { getRelease, listReleases } from "../stacks/release-calls.ts";
import { servicesOf } from "../stacks/stack-state.ts";
import { startOutcome } from "./start-outcome.ts";
import { timeoutOf } from "./submit.ts";

type Verb = "stop" | "start";

interface Flags extends ProjectFlags, ChangeGuardFlags {
  readonly detach?: boolean;
  readonly waitTimeout: string;
}

const pollMs = 200;
const descriptions = {
  stop: "Stop the tasks of a stack; its services, releases, logs and data stay",
  start: "Start the services that `stack stop` has stopped",
};

/** Adds `skep stack stop` and `start`. */
export function addStopAndStart(stack: Command, open: OpenSession): void {
  for (const verb of ["stop", "start"] as const) {
    const command = stack
      .command(verb)
      .description(descriptions[verb])
      .argument("[name...]", "services of the project; or a stack, and services of that")
      .option("-d, --detach", "do not wait, and so ignore the order of depends_on")
      .option("--wait-timeout <duration>", "maximum time to wait for the services", "10m");
    if (verb === "stop") withChangeGuardFlags(command);
    withProjectFlags(command).action((words: string[], flags: Flags) =>
      run(open(), verb, words, flags),
    );
  }
}

/** Pure: groups names so that each depends only on those of earlier groups. A circle is cut anywhere. */
export function startOrder(
  names: readonly string[],
  needs: ReadonlyMap<string, readonly string[]>,
): string[][] {
  const depths = new Map<string, number>();
  const depthOf = (name: string): number => {
    if (!depths.has(name)) {
      depths.set(name, 0);
      depths.set(name, Math.max(-1, ...(needs.get(name) ?? []).map(depthOf)) + 1);
    }
    return depths.get(name) ?? 0;
  };
  return [...new Set(names.map(depthOf))]
    .sort((a, b) => a - b)
    .map((depth) => names.filter((name) => depthOf(name) === depth));
}

async function run(session: Session, verb: Verb, words: string[], flags: Flags): Promise<void> {
  const timeoutMs = timeoutOf(flags) / 1e6;
  const { stack, names } = await stackAndServices(session, words, flags);
  const all = (await servicesOf(session, stack)).map(({ Spec }) => Spec.Name);
  const chosen = namesInStack(stack, names.length > 0 ? names : all, all);
  const present = (await listReleases(session, stack)).find(({ State }) => State === "deployed");
  const needs = await dependenciesIn(session, stack, present);
  const groups = startOrder([...new Set(chosen)], needs);
  const awaited = await awaitedServices(session, present, verb === "start" ? chosen : []);
  const extras =
    verb === "stop"
      ? await guardShutdown(session, flags, async () => ({ StoppedServices: chosen }))
      : {};
  const untilMs = session.now() + timeoutMs;
  const [late, skipped]: [string[], string[]] = [[], []];
  const isBlocking = (name: string) =>
    skipped.includes(name) ||
    (awaited.has(name) && late.includes(name) && !session.interrupted.aborted);
  session.setUnfinished?.(`run the command again to ${verb} the rest`);
  // After Ctrl-C or the timeout the rest follows at once, so that no stack stays half stopped. A migration that fails
  // or times out does keep its dependants stopped.
  for (const names of verb === "start" ? groups : groups.reverse()) {
    skipped.push(...names.filter((name) => needs.get(name)?.some(isBlocking)));
    const group = names.filter((name) => !skipped.includes(name));
    for (const name of group) {
      const post = () => session.client.services[verb](name, extras);
      await patiently(session, post).catch(explainOldDaemon(`skep stack ${verb}`));
      session.print(`${verb === "stop" ? "Stopping" : "Starting"} service ${name}`);
    }
    for (const name of flags.detach ? [] : group) {
      if (!(await waitFor(session, verb, name, untilMs, awaited.get(name)))) late.push(name);
    }
  }
  if (skipped.length > 0)
    session.warn(
      `${skipped.join(", ")} did not start, because a service that must complete first has not; to start anyway, run \`skep stack start ${stack} ${skipped.join(" ")}\``,
    );
  if (late.length === 0 || session.interrupted.aborted) return;
  const hint = `see \`skep stack ps ${stack}\` and \`skep stack logs ${stack}\``;
  const when = session.now() > untilMs ? ` within ${flags.waitTimeout}` : "";
  throw new Error(`${late.join(", ")} did not ${verb}${when}; ${hint}`);
}

/** The services whose completion the `chosen` ones wait for, each with the IDs of its present tasks. */
async function awaitedServices(
  { client }: Session,
  present: ReleaseJson | undefined,
  chosen: readonly string[],
): Promise<Map<string, string[]>> {
  const awaited = new Map<string, string[]>();
  const steps = present?.Services.filter(({ Name }) => chosen.includes(Name)) ?? [];
  for (const { Service, Condition } of steps.flatMap(({ DependsOn }) => DependsOn)) {
    if (
      Condition !== "service_completed_successfully" ||
      !chosen.includes(Service) ||
      awaited.has(Service)
    )
      continue;
    const tasks = await client.tasks.list({ filters: filterQuery([], { service: [Service] }) });
    awaited.set(
      Service,
      tasks.map(({ ID }) => ID),
    );
  }
  return awaited;
}

// The steps of a release have only the dependencies with a condition, and its compose file has all.
async function dependenciesIn(
  session: Session,
  stack: string,
  present: ReleaseJson | undefined,
): Promise<Map<string, string[]>> {
  const text = present && (await getRelease(session, stack, present.Number)).Compose;
  const services: Record<string, { depends_on?: string[] | object }> =
    parse(text ?? "", { logLevel: "silent", maxAliasCount: -1 })?.services ?? {};
  const named = (key: string) => serviceNameOf(stack, key);
  return new Map(
    Object.entries(services).map(([key, { depends_on: needs = [] }]) => [
      named(key),
      (Array.isArray(needs) ? needs : Object.keys(needs)).map(named),
    ]),
  );
}

// `formerTasks` is given for a service that must complete.
async function waitFor(
  session: Session,
  verb: Verb,
  name: string,
  untilMs: number,
  formerTasks?: readonly string[],
): Promise<boolean> {
  const { client, interrupted } = session;
  const progress = new Progress(session);
  const pause = pacedPause(interrupted, pollMs);
  while (!interrupted.aborted && (await pause())) {
    const [service, tasks, nodes] = await patiently(session, () =>
      Promise.all([
        client.services.inspect(name, { status: true }),
        client.tasks.list({ filters: filterQuery([], { service: [name] }) }),
        client.nodes.list(),
      ]),
    );
    if (Boolean(service.Stopped) !== (verb === "stop"))
      throw new Error(`somebody else has ${service.Stopped ? "stopped" : "started"} ${name} again`);
    if (verb === "stop" && hasStopped(session, name, tasks, nodes)) return true;
    if (verb === "start") {
      const { isUp, errors } = convergenceOf(service, tasks, nodes);
      const outcome = startOutcome({
        standing: service.Standing,
        isUp: isUp || isJob(service.Spec),
        isAwaited: formerTasks !== undefined,
        hasNewTask: tasks.some(({ ID }) => !formerTasks?.includes(ID)),
      });
      if (outcome === "done") return true;
      progress.show(errors.map((text) => `${name} ${text}`));
      if (outcome === "failed") break;
    }
    if (session.now() > untilMs) break;
  }
  return false;
}

function hasStopped(session: Session, name: string, tasks: TaskJson[], nodes: NodeJson[]): boolean {
  const stops = tasksByNode(tasks, nodes);
  if (!isOnlyOnDownNodes(stops)) return false;
  warnOfUnreachable(session, `service ${name}`, stops);
  return true;
}
