import type { QueueJson } from "../../api/wire/deploy-queue.ts";
import { readOptionalJson } from "../http/body.ts";
import { badRequest } from "../http/http-error.ts";
import { empty, ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { readReleaseOptions } from "../translate/cluster/release.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { explainOlderLeader } from "./older-leader.ts";
import { rethrowPlainError } from "./releases.ts";
import { stackOf } from "./stack-name.ts";

/** The deploy queue of a stack, which is not part of Docker's API. */
export const deployQueueRoutes: readonly Route[] = [
  { method: "POST", pattern: "/stacks/{name}/queue", handler: join, cluster: true },
  { method: "DELETE", pattern: "/stacks/{name}/queue", handler: leave, cluster: true },
];

async function join(request: RestRequest, { backend, identity }: RestContext): Promise<Reply> {
  const body = new JsonObject((await readOptionalJson(request)) ?? {});
  const { ahead, release, releaseUser, isTransient, endedRelease } = await backend.cluster
    .queueDeploy({
      stack: stackOf(request),
      ticket: checkTicket(body.text("Ticket")),
      user: readReleaseOptions(body, identity).origin?.user ?? "",
      waitsForTransient: body.flag("WaitsForTransient"),
    })
    .catch(explainOlderLeader)
    .catch(rethrowPlainError);
  return ok({
    Ahead: ahead,
    EndedRelease: endedRelease,
    ...(release > 0 && { Release: { Number: release, User: releaseUser, Transient: isTransient } }),
  } satisfies QueueJson);
}

async function leave(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const ticket = checkTicket(request.query.get("ticket") ?? "");
  await backend.cluster
    .queueDeploy({ stack: stackOf(request), ticket, isLeaving: true })
    .catch(explainOlderLeader);
  return empty(204);
}

function checkTicket(ticket: string): string {
  if (/^[\w-]{0,64}$/.test(ticket)) return ticket;
  throw badRequest('invalid ticket: it has up to 64 letters, digits, "-" and "_"');
}
