import { isClusterError } from "../../base/errors.ts";
import type { Run } from "../../gen/skep/Run.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { StartRunResponse } from "../../gen/skep/StartRunResponse.ts";
import { nameOf } from "../../model/object-name.ts";
import { isOpen, runsOf } from "../../model/runs/run-history.ts";
import { timestampMs } from "../../model/time.ts";
import { clusterCall, clusterErrorToHttp, notFound } from "../http/http-error.ts";
import { created, empty, ok, type Reply, withWarnings } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { param } from "../http/request.ts";
import { noFilters } from "../translate/cluster/list-filters.ts";
import { runJson } from "../translate/services/run.ts";
import { findingWarnings, guardOf, rethrowFindings } from "./guard.ts";
import { describeManualEdit } from "./manual-edit.ts";
import { explainOlderLeader } from "./older-leader.ts";
import { untilChanged } from "./run-logs.ts";
import { serviceLogsReply } from "./service-logs.ts";
import { getService } from "./services.ts";
import { volumeCall } from "./volume-call.ts";

/** The runs of jobs and one-off commands, which are not part of Docker's API. */
export const runRoutes: readonly Route[] = [
  { method: "GET", pattern: "/swarm/runs", handler: list, cluster: true },
  { method: "GET", pattern: "/swarm/runs/{name}", handler: inspect, cluster: true },
  { method: "GET", pattern: "/swarm/runs/{name}/logs", handler: logs, cluster: true },
  { method: "POST", pattern: "/swarm/runs/{name}/cancel", handler: cancel, cluster: true },
  { method: "POST", pattern: "/services/{id}/trigger", handler: trigger, cluster: true },
];

/** Replies with the name of the run that the leader starts. */
export async function startedRunReply(call: Promise<StartRunResponse>): Promise<Reply> {
  const response = await volumeCall(call.catch(rethrowFindings).catch(explainOlderLeader));
  const warnings = [...findingWarnings(response), ...response.warnings];
  return withWarnings(created({ Name: response.name }), warnings);
}

async function list({ query }: RestRequest, context: RestContext): Promise<Reply> {
  const ref = query.get("service");
  const services = ref
    ? [await getService(context, ref)]
    : (await clusterCall(context.backend.cluster.listServices({ filters: noFilters }))).services;
  const newestFirst = services
    .flatMap((service) => runsOf(service).map((run) => ({ service, run })))
    .reverse()
    .sort((a, b) => timestampMs(b.run.createdAt) - timestampMs(a.run.createdAt));
  return ok(newestFirst.map(({ service, run }) => runJson(service, run)));
}

async function inspect(request: RestRequest, context: RestContext): Promise<Reply> {
  const { service, run } = await getRun(request, context);
  return ok(runJson(service, run));
}

// A subscription names its tasks, so following ends when the run gets another task. The reader also learns
// of an error or of the end that way.
async function logs(request: RestRequest, context: RestContext): Promise<Reply> {
  const { run } = await getRun(request, context);
  const { node } = context.backend;
  const hasChanged = async () => {
    const now = (await getRun(request, context)).run;
    return !isOpen(now) || now.error !== run.error || now.tasks.at(-1)?.id !== run.tasks.at(-1)?.id;
  };
  const subject = { serviceIds: [], taskIds: run.tasks.map(({ id }) => id), tty: false };
  return await serviceLogsReply(
    request,
    context,
    { ...subject, withKept: true },
    (asked, signal) =>
      asked.follow && isOpen(run)
        ? untilChanged((ended) => node.serviceLogs(asked, ended), hasChanged, context.clock, signal)
        : node.serviceLogs({ ...asked, follow: false }, signal),
  );
}

async function cancel(request: RestRequest, context: RestContext): Promise<Reply> {
  const { service, run } = await getRun(request, context);
  const { user: author } = describeManualEdit(request, context, []);
  await volumeCall(context.backend.cluster.cancelRun({ ref: service.id, runId: run.id, author }));
  return empty(200);
}

async function trigger(request: RestRequest, context: RestContext): Promise<Reply> {
  const { id: ref } = await getService(context, param(request, "id"));
  const { user: author } = describeManualEdit(request, context, []);
  const call = context.backend.cluster.triggerRun({ ref, author, ...guardOf(request) });
  return await startedRunReply(call);
}

async function getRun(
  request: RestRequest,
  { backend }: RestContext,
): Promise<{ readonly service: Service; readonly run: Run }> {
  const name = param(request, "name");
  const [, ref, id] = /^(.+)-([a-z0-9]+)$/.exec(name) ?? [];
  const missing = notFound(`run ${name} not found; list the runs with "skep job ls"`);
  if (ref === undefined) throw missing;
  const { service } = await backend.cluster.getService({ ref }).catch((error: unknown) => {
    throw isClusterError(error, "NOT_FOUND") ? missing : clusterErrorToHttp(error);
  });
  const run = service && nameOf(service) === ref && runsOf(service).find((each) => each.id === id);
  if (!run) throw missing;
  return { service, run };
}
