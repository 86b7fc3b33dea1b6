import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { covers } from "../../../api/syntax/users/rights.ts";
import type { WhoAmIJson } from "../../../api/wire/access.ts";
import { field } from "../../../base/json-field.ts";
import type { HiddenValues } from "../../../gen/skep/HiddenValues.ts";
import { clockToleranceMs } from "../../../model/agreed-time.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { findContainer } from "../../find-container.ts";
import type { Reply } from "../../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../../http/request.ts";
import { missingRightError, requiresAdmin } from "../refusal.ts";
import { readOnlyStacks } from "../rights.ts";
import { levelOf, scopeAt } from "../route-levels.ts";
import { redactJson, redactProcesses } from "./redact-json.ts";

/** The routes whose responses hold only nodes, numbers, or what programs print. All others are redacted. */
const routesWithoutSpecs =
  /^\/(_ping|version|info|access\/\w+|nodes(\/\{id\})?|swarm\/(site-ca|curves)|.*\/(logs|stats|metrics))$/;

interface Call {
  readonly route: Route;
  readonly request: RestRequest;
  readonly identity: WhoAmIJson | undefined;
}

/**
 * Hides the values of variables from a caller who may not read them. Every reply passes through here. The routes for
 * deployers are left alone, because they answer only about the caller's own stacks.
 */
export async function redactReply(
  reply: Reply,
  { route, request, identity }: Call,
  context: RestContext,
): Promise<Reply> {
  const { backend, clock } = context;
  const rights = identity?.Rights ?? [];
  const level = levelOf(route);
  const isExempt = level === "deploy" || routesWithoutSpecs.test(route.pattern);
  if (isExempt || reply.kind === "empty" || maySeeValues(rights, "")) return reply;

  // A deployer without any right to read gets little of other stacks, and all of that names its stack.
  const isLimited =
    scopeAt(level, new Set(rights)) === "stacks" && readOnlyStacks(rights).length === 0;
  const isShown = (stack: string | undefined) =>
    stack === undefined ? isLimited : maySeeValues(rights, stack);
  const stack = await stackOfSubject(route, request, context);
  const isTop = route.pattern === "/containers/{id}/top";
  // Other arguments can make ps(1) print the environment, or pass another column off as the PID and so list any process.
  if (isTop && !["", "-ef", "aux"].includes(request.query.get("ps_args") ?? "")) {
    const action = "pass options to ps; leave them out, or use -ef or aux";
    throw missingRightError(identity?.User ?? "", requiresAdmin(action));
  }
  if (stack !== undefined && isShown(stack)) return reply;
  if (isTop && reply.kind === "json") return { ...reply, body: redactProcesses(reply.body) };
  // The values are fetched after the response was built, so that they cover everything it can contain.
  let hidden: { stacks: HiddenValues[] } | undefined;
  const pastSeconds = (clock.now() - clockToleranceMs) / 1000;
  const needsValues = backend.node.swarmState().manager && !isLimited;
  const redact = async (json: unknown) => {
    // Past events reuse a single lookup, since a replay can span a month of stored events.
    const isPast = Array.isArray(json) && Number(field(json[0], "time")) < pastSeconds;
    if (needsValues && !(isPast && hidden))
      hidden = await backend.cluster.listHiddenValues({ isForReaders: true });
    return redactJson(json, { isShown, stack, known: hidden?.stacks });
  };
  if (reply.kind === "json") return { ...reply, body: await redact(reply.body) };
  if (reply.kind === "stream" && reply.contentType.includes("json"))
    return { ...reply, chunks: redactChunks(reply.chunks, redact) };
  throw missingRightError(
    identity?.User ?? "",
    requiresAdmin("read data whose values cannot be hidden"),
  );
}

// The responses below a service or a container do not name its stack.
async function stackOfSubject(
  { pattern }: Route,
  request: RestRequest,
  context: RestContext,
): Promise<string | undefined> {
  if (pattern.startsWith("/services/{id}/")) {
    const { service } = await context.backend.cluster.getService({ ref: param(request, "id") });
    return stackOfSpec(service?.spec);
  }
  if (pattern !== "/containers/{id}/top") return undefined;
  return (await findContainer(context, param(request, "id"))).labels[stackLabel] ?? "";
}

/** `env=*` also covers the objects outside all stacks, whose stack is "". */
function maySeeValues(rights: readonly string[], stack: string): boolean {
  if (rights.includes("admin") || rights.includes("env=*")) return true;
  return covers(rights, `deploy=${stack}`) || covers(rights, `env=${stack}`);
}

// A chunk is an event, or some items of a long list.
async function* redactChunks(
  chunks: AsyncIterable<Uint8Array | string>,
  redact: (json: unknown) => Promise<unknown>,
): AsyncGenerator<Uint8Array | string> {
  for await (const chunk of chunks) {
    // Splits the chunk into leading punctuation, comma-separated JSON objects, and trailing whitespace.
    const [, start, items, end] = /^([^{]*)(\{.*\})(\s*)$/s.exec(String(chunk)) ?? [];
    if (items === undefined) {
      yield chunk;
      continue;
    }
    const withoutBrackets = JSON.stringify(await redact(JSON.parse(`[${items}]`))).slice(1, -1);
    yield `${start}${withoutBrackets}${end}`;
  }
}
