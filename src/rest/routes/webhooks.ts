import { defaultReceiver } from "../../api/syntax/webhook-kinds.ts";
import type { WebhookListJson } from "../../api/wire/problem.ts";
import { must } from "../../base/assert.ts";
import type { WebhookResponse } from "../../gen/skep/WebhookResponse.ts";
import { readJson } from "../http/body.ts";
import { empty, ok, type Reply } from "../http/reply.ts";
import type { Handler, RestContext, RestRequest, Route } from "../http/request.ts";
import { readWebhookSpec, webhookJson } from "../translate/cluster/problem.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { explainOlderLeader } from "./older-leader.ts";
import { rethrowAsHttpError } from "./problems.ts";

/** The receivers of alerts, which are not part of Docker's API. /swarm/webhook is the default receiver. */
export const webhookRoutes: readonly Route[] = [
  route("GET", "/swarm/webhooks", list),
  ...["/swarm/webhook", "/swarm/webhooks/{name}"].flatMap((path) => [
    route("GET", path, inspect),
    route("POST", path, set),
    route("DELETE", path, unset),
    route("POST", `${path}/test`, test),
  ]),
];

function route(method: string, pattern: string, handler: Handler): Route {
  return {
    method,
    pattern,
    cluster: true,
    handler: (request, context) => handler(request, context).catch(rethrowAsHttpError),
  };
}

async function list(_: RestRequest, context: RestContext): Promise<Reply> {
  const { webhooks, unwatched } = await listWebhooks(context);
  return ok({
    Receivers: webhooks.map(webhookJson),
    Unwatched: { Stacks: unwatched?.stacks ?? [], Hosts: unwatched?.hosts ?? false },
  } satisfies WebhookListJson);
}

async function inspect(request: RestRequest, context: RestContext): Promise<Reply> {
  return replyWith(await context.backend.cluster.getWebhook(await receiverOf(request, context)));
}

async function set(request: RestRequest, context: RestContext): Promise<Reply> {
  const spec = readWebhookSpec(new JsonObject(await readJson(request)));
  if (spec.scope || spec.severity) await listWebhooks(context);
  const receiver = await receiverOf(request, context);
  return replyWith(await context.backend.cluster.setWebhook({ ...spec, ...receiver }));
}

async function unset(request: RestRequest, context: RestContext): Promise<Reply> {
  await context.backend.cluster.unsetWebhook(await receiverOf(request, context));
  return empty(204);
}

async function test(request: RestRequest, context: RestContext): Promise<Reply> {
  return replyWith(await context.backend.cluster.testWebhook(await receiverOf(request, context)));
}

async function receiverOf({ params }: RestRequest, context: RestContext) {
  const { name = defaultReceiver } = params;
  if (name === defaultReceiver) return {};
  await listWebhooks(context);
  return { receiver: name };
}

// Also proves that the leader knows receivers. One that does not would apply every request to the default receiver.
function listWebhooks({ backend }: RestContext) {
  return backend.cluster.listWebhooks({}).catch(explainOlderLeader);
}

function replyWith({ webhook }: WebhookResponse): Reply {
  return ok(webhookJson(must(webhook, "the webhook")));
}
