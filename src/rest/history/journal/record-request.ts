import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { clientHeader } from "../../../api/wire/release.ts";
import { newId } from "../../../base/ids.ts";
import { type RequestEvent, removalId } from "../../../platform/problems/model/entry.ts";
import type { Target } from "../../../platform/problems/model/journal-api.ts";
import type { Caller } from "../../access/caller.ts";
import { findContainer } from "../../find-container.ts";
import { queryFlag } from "../../http/query.ts";
import type { Reply } from "../../http/reply.ts";
import type { Effect, RestContext, RestRequest, Route } from "../../http/request.ts";
import { NetworkNames } from "../../network-names.ts";
import { userOf } from "../../translate/cluster/release.ts";
import { peek } from "../../translate/fields/json-object.ts";
import { type JournalAction, journalActions } from "./journal-actions.ts";

interface Call {
  readonly caller: Caller;
  readonly route: Route;
  readonly request: RestRequest;
  readonly context: RestContext;
}

/** Data captured from the route while it handles the request. */
interface Captured {
  body?: unknown;
  effect?: Effect;
}

const clientLengthMax = 200;

/**
 * Serves a request, and records it in the journal if it changed the swarm. Other requests appear only in the audit log.
 */
export async function serveWithJournal(
  call: Call,
  serve: (request: RestRequest) => Promise<Reply>,
): Promise<Reply> {
  const { request, context } = call;
  const route = `${call.route.method} ${call.route.pattern}`;
  const action = journalActions[route];
  if (!action || !context.backend.journal) return await serve(request);
  const { params, query } = request;
  const named = params["id"] ?? params["target"] ?? params["name"] ?? query.getAll("names").join();
  const ref = action.refOf?.(named) ?? named;
  // Take the timestamp and look up the target first: the entry must sort before the request's effects, and the request
  // may delete the target.
  const startedMs = context.backend.journal()?.now();
  const targetBefore = await findTarget(action, ref, context);
  const captured: Captured = {};
  const reply = await serve({
    ...request,
    onJson(body) {
      request.onJson?.(body);
      captured.body = body;
    },
    onEffect(effect) {
      captured.effect = effect;
    },
  });
  const journal = context.backend.journal();
  const isDryRun = call.route.pattern === "/swarm/volumes/prune" && queryFlag(query, "dryRun");
  const changedNothing = isDryRun || captured.effect?.changes?.length === 0;
  const hasFailed = "status" in reply && reply.status >= 300;
  if (!journal || changedNothing || hasFailed) return reply;
  const target =
    targetBefore ??
    (await findTarget(action, ref, context)) ??
    targetFromRequest(action, ref, captured);
  // A volume that the swarm did not know was local to this node.
  const removedLocalVolume = route === "DELETE /volumes/{name}" && !targetBefore;
  if (target === undefined || removedLocalVolume) return reply;
  const parameters = action.parameters?.map((key) => [key, params[key] ?? query.get(key)]) ?? [];
  const details = [...parameters, ...Object.entries(peek(captured.body, action.details) ?? {})];
  const changes = captured.effect?.changes;
  const fact: RequestEvent = {
    type: "request",
    route,
    name: target.name,
    details: Object.fromEntries(details.filter(([, value]) => value)),
    isAccess: /\/(exec|debug|run|forward|files|fetch|backup)$/.test(route) || undefined,
    isForAdmins: action.isForAdmins,
    // This entry names the user, so it supersedes the removal entry that is derived from the store.
    ...(request.method === "DELETE" && target.id && { replaces: removalId(target.id) }),
    ...captured.effect,
    // An entry outlives the networks that it mentions.
    ...(changes && { changes: await new NetworkNames(context.backend.cluster).inChanges(changes) }),
  };
  const stamp = { id: newId(context.random), atMs: startedMs ?? journal.now() };
  journal.record({ ...target.about, ...stamp, user: authorOf(call), fact });
  return reply;
}

async function findTarget({ target }: JournalAction, ref: string, context: RestContext) {
  const journal = context.backend.journal?.();
  if (!journal || !target || ref === "") return undefined;
  if (target !== "container") return journal.find(target, ref);
  const container = await findContainer(context, ref).catch(() => undefined);
  return journal.find("task", container?.labels["com.docker.swarm.task.id"] ?? "");
}

// Describes a target that is not in this manager's store, because it is new, is not a stored object, or is node-local.
function targetFromRequest(
  { target }: JournalAction,
  ref: string,
  { body, effect }: Captured,
): Target | undefined {
  // Standalone containers and local networks are not part of the swarm, so they are not recorded.
  if (target === "container") return undefined;
  if (target === "network" && peek(body, (json) => json.text("Driver")) !== "overlay")
    return undefined;
  if (target === undefined) return { id: "", name: ref, about: {} };
  if (ref !== "") return { id: "", name: ref, about: target === "volume" ? { volume: ref } : {} };
  // Without `ref`, the request has created the object that its body describes.
  const name = effect?.name ?? peek(body, (json) => json.text("Name")) ?? "";
  const stack = peek(body, (json) => json.textMap("Labels")[stackLabel]);
  return { id: "", name, about: { stack, services: target === "service" ? [name] : [] } };
}

// Docker's CLI names no user on the socket, and a uid means something only on its host.
function authorOf({ caller: { user, via }, request, context: { backend } }: Call): string {
  const client = (request.headers[clientHeader] ?? "").slice(0, clientLengthMax);
  const host = backend.journal?.()?.find("node", backend.node.swarmState().nodeId)?.name;
  if (via === "socket" && client === "" && host) return `${user} on ${host}`;
  return userOf({ User: user, Via: via, Rights: [] }, client);
}
