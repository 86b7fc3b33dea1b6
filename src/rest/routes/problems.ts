import type { ClockResetJson } from "../../api/wire/clock-reset.ts";
import type { HeldJson } from "../../api/wire/swarm-resume.ts";
import { must } from "../../base/assert.ts";
import { isClusterError } from "../../base/errors.ts";
import type { ClockResetPlan } from "../../gen/skep/ClockResetPlan.ts";
import type { WebhookResponse } from "../../gen/skep/WebhookResponse.ts";
import { readJson } from "../http/body.ts";
import { badRequest, clusterErrorToHttp, notFound } from "../http/http-error.ts";
import { empty, ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import {
  failureJson,
  problemsJson,
  readWebhookSpec,
  webhookJson,
} from "../translate/cluster/problem.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { millisJson, readDuration } from "../translate/fields/time.ts";

/** The swarm's problems, clock and webhook, and the failures of services. They are not part of Docker's API. */
export const problemRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/problems", handler: problems, cluster: true },
  { method: "POST", pattern: "/swarm/silence", handler: silenceHandler(true), cluster: true },
  { method: "POST", pattern: "/swarm/unsilence", handler: silenceHandler(false), cluster: true },
  { method: "GET", pattern: "/swarm/clock-reset", handler: getClockReset, cluster: true },
  { method: "POST", pattern: "/swarm/clock-reset", handler: resetClock, cluster: true },
  { method: "GET", pattern: "/services/{id}/failures", handler: failures, cluster: true },
  { method: "GET", pattern: "/swarm/webhook", handler: getWebhook, cluster: true },
  { method: "POST", pattern: "/swarm/webhook", handler: setWebhook, cluster: true },
  { method: "DELETE", pattern: "/swarm/webhook", handler: unsetWebhook, cluster: true },
  { method: "POST", pattern: "/swarm/webhook/test", handler: testWebhook, cluster: true },
  { method: "POST", pattern: "/swarm/resume", handler: resume, cluster: true },
];

async function problems(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  return ok(problemsJson(await backend.cluster.listProblems({})));
}

function silenceHandler(shouldSilence: boolean) {
  return async (request: RestRequest, { backend }: RestContext): Promise<Reply> => {
    const body = new JsonObject(await readJson(request));
    // A null duration ends the silence.
    const duration = shouldSilence ? (readDuration(body, "For") ?? {}) : null;
    const evenIfWorse = body.flag("EvenIfWorse");
    const silence = { kind: body.text("Kind"), name: body.text("Name"), duration, evenIfWorse };
    return ok(problemsJson(await backend.cluster.setSilence(silence).catch(rethrowAsHttpError)));
  };
}

async function getClockReset(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  return ok(clockResetJson(await backend.cluster.getClockReset({}).catch(rethrowAsHttpError)));
}

async function resetClock(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const plan = await backend.cluster.resetClock({}).catch(rethrowAsHttpError);
  if (plan.fromMs === plan.toMs) request.onEffect?.({ changes: [] });
  return ok(clockResetJson(plan));
}

function clockResetJson(plan: ClockResetPlan): ClockResetJson {
  return {
    From: millisJson(plan.fromMs),
    To: millisJson(plan.toMs),
    Objects: plan.objects,
    Stacks: [...plan.stacks],
    ReplacesSiteCA: plan.replacesSiteCa,
  };
}

async function failures({ params }: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { records } = await backend.cluster
    .listFailures({ ref: params["id"] ?? "" })
    .catch(rethrowAsHttpError);
  return ok(records.map(failureJson));
}

function getWebhook(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  return webhookReply(backend.cluster.getWebhook({}));
}

async function setWebhook(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const spec = readWebhookSpec(new JsonObject(await readJson(request)));
  return await webhookReply(backend.cluster.setWebhook(spec));
}

async function unsetWebhook(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  await backend.cluster.unsetWebhook({}).catch(rethrowAsHttpError);
  return empty(204);
}

function testWebhook(_: RestRequest, { backend }: RestContext): Promise<Reply> {
  return webhookReply(backend.cluster.testWebhook({}));
}

async function resume(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { jobs, alerts, heartbeat } = await backend.cluster
    .resumeSwarm({})
    .catch(rethrowAsHttpError);
  if (jobs.length === 0 && !alerts && !heartbeat) request.onEffect?.({ changes: [] });
  return ok({ Jobs: [...jobs], Alerts: alerts, Heartbeat: heartbeat } satisfies HeldJson);
}

async function webhookReply(call: Promise<WebhookResponse>): Promise<Reply> {
  return ok(webhookJson(must((await call.catch(rethrowAsHttpError)).webhook, "the webhook")));
}

function rethrowAsHttpError(error: unknown): never {
  if (isClusterError(error, "NOT_FOUND")) throw notFound(error.message);
  if (isClusterError(error, "INVALID_ARGUMENT", "FAILED_PRECONDITION")) {
    throw badRequest(error.message);
  }
  throw clusterErrorToHttp(error);
}
