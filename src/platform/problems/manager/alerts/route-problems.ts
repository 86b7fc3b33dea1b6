import { covers } from "../../../../api/syntax/users/rights.ts";
import { byText } from "../../../../base/lists.ts";
import { clausesOf } from "../../../../base/message-layout.ts";
import type { AlertScope } from "../../../../gen/skep/AlertScope.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { rootIdOf } from "../detection/conditions.ts";
import { levelOf, levels } from "../detection/levels.ts";
import { deliveryProblem } from "../detection/receiver-problems.ts";

/** What the routing of alerts needs to know of the stacks. */
export interface StackFacts {
  /** The stacks that expire. */
  readonly previews: ReadonlySet<string>;
  /** The stacks that have a route. */
  readonly routed: ReadonlySet<string>;
}

type Receiver = Pick<Webhook, "receiver" | "scope" | "severity" | "told">;

export const everything: AlertScope = { stacks: ["*"], hosts: true };

export function stackFactsOf(view: StoreView): StackFacts {
  const previews = [...view.all("expiry")].filter(({ lifetimeMs }) => lifetimeMs > 0);
  const routed = [...view.all("service")].filter(
    ({ spec }) => routesOf(spec?.annotations?.labels).length > 0,
  );
  return {
    previews: new Set(previews.map(({ id }) => id)),
    routed: new Set(routed.map(({ spec }) => stackOfSpec(spec))),
  };
}

/**
 * The problems that a receiver's alerts are planned from. A problem with an open alert stays among them at any level,
 * since leaving would be reported as its end. A cause outside the scope is only quoted, so that the receiver's incident
 * ends with its own consequences.
 */
export function problemsFor(
  receiver: Receiver,
  problems: readonly Problem[],
  facts: StackFacts,
): Problem[] {
  const ownFailureId = deliveryProblem(receiver).id;
  const inScope = problems.filter(
    (problem) =>
      problem.id !== ownFailureId && isInScope(receiver.scope ?? everything, problem, facts),
  );
  const levelMin = levels[(receiver.severity ?? "warning") as keyof typeof levels];
  const severe = inScope.filter((problem) => levelOf(problem) >= levelMin);
  const rootIds = new Set(severe.map(rootIdOf));
  const causes = inScope.filter(({ id }) => rootIds.has(id));
  const ids = new Set([...severe, ...causes, ...receiver.told].map(({ id }) => id));
  const byId = new Map(problems.map((problem) => [problem.id, problem]));
  return problems
    .filter(({ id }) => ids.has(id))
    .map((problem) => {
      const cause = byId.get(problem.causeId ?? "");
      return cause && !ids.has(cause.id) && isOfHosts(cause) ? withCause(problem, cause) : problem;
    });
}

/** The hosts and the stacks that no receiver is for. Previews are left out. */
export function unwatchedBy(
  receivers: readonly Pick<Webhook, "scope" | "url">[],
  stacks: Iterable<string>,
  { previews }: StackFacts,
): AlertScope {
  const scopes = receivers.filter(({ url }) => url).map(({ scope }) => scope ?? everything);
  const isUnwatched = (stack: string) =>
    stack !== "" && !previews.has(stack) && !scopes.some((scope) => hasStack(scope, stack, false));
  return {
    stacks: [...new Set(stacks)].filter(isUnwatched).sort(byText),
    hosts: !scopes.some(({ hosts }) => hosts),
  };
}

function isInScope(scope: AlertScope, problem: Problem, { previews, routed }: StackFacts): boolean {
  const has = (stack: string) => hasStack(scope, stack, previews.has(stack));
  if (has(problem.stack) || (scope.hosts && isOfHosts(problem))) return true;
  // Requests that reach no proxy cause no problem of any service.
  const stopsRoutes = problem.kind === "address" || (problem.kind === "route" && problem.isOutage);
  return problem.stack === "" && Boolean(stopsRoutes) && [...routed].some(has);
}

// A filling disk names the stack whose volume fills it, and is a problem of the host too.
function isOfHosts({ stack, object }: Problem): boolean {
  return stack === "" || object === "node";
}

// A preview alerts only a receiver that names it, or the start of its name.
function hasStack({ stacks }: AlertScope, stack: string, isPreview: boolean): boolean {
  const patterns = stacks.filter((pattern) => !isPreview || pattern !== "*");
  return covers(
    patterns.map((pattern) => `stack=${pattern}`),
    `stack=${stack}`,
  );
}

function withCause(problem: Problem, cause: Problem): Problem {
  if (problem.text.includes(`${cause.object} ${cause.name} `)) return problem;
  return { ...problem, text: `${problem.text}; the cause is that ${clausesOf(cause.text)[0]}` };
}
