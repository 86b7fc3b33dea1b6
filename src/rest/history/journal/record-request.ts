import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { clientHeader } from "../../../api/wire/release.ts";
import { newId } from "../../../base/ids.ts";
import { type RequestFact, removalId } from "../../../model/journal/entry.ts";
import type { Target } from "../../../model/journal/journal-api.ts";
import type { Caller } from "../../access/caller.ts";
import { findContainer } from "../../find-container.ts";
import { queryFlag } from "../../http/query.ts";
import type { Reply } from "../../http/reply.ts";
import type { Effect, RestContext, RestRequest, Route } from "../../http/request.ts";
import { userOf } from "../../translate/cluster/release.ts";
import { peek } from "../../translate/fields/json-object.ts";
import { type Deed, deeds } from "./deeds.ts";

interface Call {
  readonly caller: Caller;
  readonly route: Route;
  readonly request: RestRequest;
  readonly context: RestContext;
}

interface Seen {
  body?: unknown;
  effect?: Effect;
}

const clientLengthMax = 200;

/** Serves a request, and records it in the journal if it has changed the swarm. The audit log has the others too. */
export async function journaled(
  call: Call,
  serve: (request: RestRequest) => Promise<Reply>,
): Promise<Reply> {
  const { request, context } = call;
  const route = `${call.route.method} ${call.route.pattern}`;
  const deed = deeds[route];
  if (!deed || !context.backend.journal) return await serve(request);
  const { params, query } = request;
  const ref = params["id"] ?? params["target"] ?? params["name"] ?? query.getAll("names").join();
  // Its effects must come after it, and its object may be gone afterwards.
  const begunMs = context.backend.journal()?.now();
  const before = await targetOf(deed, ref, context);
  const seen: Seen = {};
  const reply = await serve({
    ...request,
    onJson(body) {
      request.onJson?.(body);
      seen.body = body;
    },
    onEffect(effect) {
      seen.effect = effect;
    },
  });
  const journal = context.backend.journal();
  const isTrial = call.route.pattern === "/swarm/volumes/prune" && queryFlag(query, "dryRun");
  const isVoid = isTrial || seen.effect?.changes?.length === 0;
  if (!journal || isVoid || ("status" in reply && reply.status >= 300)) return reply;
  const target = before ?? (await targetOf(deed, ref, context)) ?? newTarget(deed, ref, seen);
  if (target === undefined || (route === "DELETE /volumes/{name}" && !before)) return reply;
  const parameters = deed.parameters?.map((key) => [key, params[key] ?? query.get(key)]) ?? [];
  const details = [...parameters, ...Object.entries(peek(seen.body, deed.details) ?? {})];
  const fact: RequestFact = {
    type: "request",
    route,
    name: target.name,
    details: Object.fromEntries(details.filter(([, value]) => value)),
    isAccess: /\/(exec|debug|run|forward|files|fetch|backup)$/.test(route) || undefined,
    isForAdmins: deed.isForAdmins,
    ...(request.method === "DELETE" && target.id && { replaces: removalId(target.id) }),
    ...seen.effect,
  };
  const stamp = { id: newId(context.random), atMs: begunMs ?? journal.now() };
  journal.record({ ...target.about, ...stamp, user: authorOf(call), fact });
  return reply;
}

async function targetOf({ target }: Deed, ref: string, context: RestContext) {
  const journal = context.backend.journal?.();
  if (!journal || !target || ref === "") return undefined;
  if (target !== "container") return journal.find(target, ref);
  const container = await findContainer(context, ref).catch(() => undefined);
  return journal.find("task", container?.labels["com.docker.swarm.task.id"] ?? "");
}

// What this manager's state lacks: it is new, has no object there, or belongs to this node alone.
function newTarget({ target }: Deed, ref: string, { body, effect }: Seen): Target | undefined {
  if (target === "container") return undefined;
  if (target === "network" && peek(body, (one) => one.text("Driver")) !== "overlay")
    return undefined;
  if (target === undefined) return { id: "", name: ref, about: {} };
  if (ref !== "") return { id: "", name: ref, about: target === "volume" ? { volume: ref } : {} };
  const name = effect?.name ?? peek(body, (one) => one.text("Name")) ?? "";
  const stack = peek(body, (one) => one.textMap("Labels")[stackLabel]);
  return { id: "", name, about: { stack, services: target === "service" ? [name] : [] } };
}

// Docker's CLI names no user on the socket, and a uid means something only on its host.
function authorOf({ caller: { user, via }, request, context: { backend } }: Call): string {
  const client = (request.headers[clientHeader] ?? "").slice(0, clientLengthMax);
  const host = backend.journal?.()?.find("node", backend.node.swarmState().nodeId)?.name;
  if (via === "socket" && client === "" && host) return `${user} on ${host}`;
  return userOf({ User: user, Via: via, Rights: [] }, client);
}
