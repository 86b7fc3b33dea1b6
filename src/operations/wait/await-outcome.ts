import { routesIn } from "../../api/syntax/service-labels.ts";
import type { OutdatedProxyJson, RouteJson } from "../../api/wire/route.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { escapeControl, escapeControlInLines } from "../../client/text/escape-control.ts";
import { adaptivePollDelay } from "../pause.ts";
import { withRetry } from "../retry-request.ts";
import { type OperationSession, warning } from "../session.ts";
import {
  type ChangeState,
  type GracePeriods,
  nextOutcome,
  type Outcome,
  proxyMessages,
  routesTimeoutMs,
} from "./outcome.ts";
import { buildTaskError } from "./task-failure.ts";

const pollMs = 200;

/** Selects the routes that a command may have changed. */
export type RouteFilter = (route: RouteJson) => boolean;

/** The result of one poll. */
export interface Observation<T> {
  readonly change: ChangeState;
  /** The proxies are awaited only if a route matches. */
  readonly routes?: RouteFilter | undefined;
  /** What the caller needs from the last poll. */
  readonly value: T;
}

/** Whether an operation waits for its result, and reports progress meanwhile. */
export interface WaitChoice {
  readonly detach?: boolean;
  readonly quiet?: boolean;
}

export interface WaitLimits {
  readonly graceMs?: GracePeriods;
  /** When to stop waiting for the change, on the session's clock. */
  readonly untilMs?: number | undefined;
}

/**
 * The wait of all changing commands. Polls `observe` until the change is done, and then the proxies until they have its
 * routes. Warns about those that do not. The outcome is undefined if Ctrl-C or the deadline came before the change's end.
 */
export async function awaitOutcome<T>(
  session: OperationSession,
  observe: () => Promise<Observation<T>>,
  { graceMs = {}, untilMs = Number.POSITIVE_INFINITY }: WaitLimits = {},
): Promise<{ readonly outcome: Outcome | undefined; readonly value: T }> {
  const pause = adaptivePollDelay(session.interrupted, pollMs);
  let sinceMs = session.now();
  let observed: Observation<T> | undefined;
  for (;;) {
    if (observed?.change.kind !== "done") {
      observed = await withRetry(session, observe);
      if (observed.change.kind === "done") sinceMs = session.now();
    }
    const { change, routes, value } = observed;
    const isDone = change.kind === "done";
    const proxies = isDone && routes ? await readOutdatedProxies(session, routes) : [];
    const waitedMs =
      isDone && session.interrupted.aborted ? routesTimeoutMs : session.now() - sinceMs;
    const outcome = nextOutcome({ change, graceMs, waitedMs, proxies });
    if (outcome !== undefined) {
      for (const text of proxyMessages(proxies)) session.emit(warning(escapeControl(text)));
      return { outcome, value };
    }
    const mayContinue = (isDone || session.now() <= untilMs) && (await pause());
    if (!mayContinue && !isDone) return { outcome, value };
  }
}

/** Waits for the proxies after a change that is already done. Resolves with whether all reachable ones have it. */
export async function awaitRoutes(
  session: OperationSession,
  routes: RouteFilter,
): Promise<boolean> {
  const observed = { change: { kind: "done" }, routes, value: undefined } as const;
  return (await awaitOutcome(session, async () => observed)).outcome?.kind === "serving";
}

/** Selects the routes of these services. Undefined if they have none, which saves a request. */
export function routesOfServices(services: readonly ServiceJson[]): RouteFilter | undefined {
  const ids = new Set(services.filter(({ Spec }) => routesIn(Spec.Labels)).map(({ ID }) => ID));
  return ids.size === 0 ? undefined : ({ ServiceID }) => ids.has(ServiceID);
}

/** Rejects if the change has failed or is blocked. `note` says what becomes of a blocked change. */
export async function throwUnlessDone(
  session: OperationSession,
  outcome: Outcome | undefined,
  note: string | (() => Promise<string>),
): Promise<void> {
  if (outcome?.kind === "failed")
    throw await buildTaskError(session, outcome.message, outcome.taskId, outcome.advice);
  if (outcome?.kind !== "blocked" || outcome.part !== "tasks") return;
  const text = typeof note === "string" ? note : await note();
  throw new Error(escapeControlInLines([...outcome.causes, text].join("\n")));
}

// The change has succeeded, so an error here must not fail the command. dockerd, for one, has no routes.
async function readOutdatedProxies(
  session: OperationSession,
  routes: RouteFilter,
): Promise<OutdatedProxyJson[]> {
  const list = await withRetry(session, () => session.client.routes.list()).catch(() => undefined);
  return list?.Routes.some(routes) ? (list.OutdatedProxies ?? []) : [];
}
