import type { ClockResetJson } from "../../api/wire/clock-reset.ts";
import type { HeldJson } from "../../api/wire/swarm-resume.ts";
import { isClusterError } from "../../base/errors.ts";
import type { ClockResetPlan } from "../../gen/skep/ClockResetPlan.ts";
import { readJson } from "../http/body.ts";
import { badRequest, clusterErrorToHttp, notFound } from "../http/http-error.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { failureJson, problemsJson } from "../translate/cluster/problem.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { millisJson, readDuration } from "../translate/fields/time.ts";

/** The swarm's problems and clock, and the failures of services. They are not part of Docker's API. */
export const problemRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/problems", handler: problems, cluster: true },
  { method: "POST", pattern: "/swarm/silence", handler: silenceHandler(true), cluster: true },
  { method: "POST", pattern: "/swarm/unsilence", handler: silenceHandler(false), cluster: true },
  { method: "GET", pattern: "/swarm/clock-reset", handler: getClockReset, cluster: true },
  { method: "POST", pattern: "/swarm/clock-reset", handler: resetClock, cluster: true },
  { method: "GET", pattern: "/services/{id}/failures", handler: failures, cluster: true },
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

async function resume(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { jobs, alerts, heartbeat } = await backend.cluster
    .resumeSwarm({})
    .catch(rethrowAsHttpError);
  if (jobs.length === 0 && !alerts && !heartbeat) request.onEffect?.({ changes: [] });
  return ok({ Jobs: [...jobs], Alerts: alerts, Heartbeat: heartbeat } satisfies HeldJson);
}

export function rethrowAsHttpError(error: unknown): never {
  if (isClusterError(error, "NOT_FOUND")) throw notFound(error.message);
  if (isClusterError(error, "INVALID_ARGUMENT", "FAILED_PRECONDITION")) {
    throw badRequest(error.message);
  }
  throw clusterErrorToHttp(error);
}
