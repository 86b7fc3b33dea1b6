import type { ClientErrors, ClientStats, Probe } from "./task-traffic.ts";
import { errorShareOf, type Second, sumCounts } from "./verdict.ts";

// An outlier is a client whose errors do not indicate a bad version, such as a browser tab still running the old
// version's scripts.

/** At most this many clients are treated as outliers. */
export const outlierClientsMax = 5;
/** This many outliers are allowed even if they outnumber the successful clients, as they may at night. */
const fewOutliers = 3;
/** A client with a lower error rate counts as successfully served. */
const failingShare = 0.1;
/** An outlier fails repeatedly. A single error may be the first of many affected clients. */
const errorsMin = 2;
const servedRequestsMin = 3;
const requestsNamed = 3;
const frontPage = "GET /";

interface Client {
  readonly id: string;
  requests: number;
  errors: number;
  readonly failedRequests: Set<string>;
}

/**
 * Finds the few clients that get errors from tasks that serve everyone else. If there are no other clients, Skep's HTTP
 * probes are the reference. `shareMin` is an outlier's minimum error rate.
 */
export function findOutlierClients(
  tasks: readonly ClientStats[],
  probes: readonly Probe[],
  shareMin = failingShare,
): string[] {
  if (tasks.every(({ failed }) => failed.length === 0)) return [];
  const clients = clientsOf(tasks);
  const served = clients.filter((client) => errorShareOf(client) < failingShare);
  const failing = clients
    .filter((client) => client.errors >= errorsMin && errorShareOf(client) >= shareMin)
    .sort((a, b) => b.errors - a.errors);
  // Errors on the front page are never excused merely because they affect few clients.
  const failsFrontPage = failing.some(({ failedRequests }) => failedRequests.has(frontPage));
  const allowance = failsFrontPage ? 0 : fewOutliers;
  if (sumCounts(served).requests >= servedRequestsMin) {
    // Beyond the allowance, outliers must not outnumber the served clients.
    const countMax = Math.min(outlierClientsMax, Math.max(allowance, served.length));
    return failing.slice(0, countMax).map(({ id }) => id);
  }
  // Too few requests have succeeded, so rely on the probes. A 404 is not enough, as a broken application may still
  // return it.
  const probesSucceed =
    probes.length > 0 && probes.every(({ status }) => status > 0 && status < 400);
  // A client that fails on many different paths may be a proxy for all users.
  const isStuck = (client: Client) =>
    errorShareOf(client) >= 0.9 && client.failedRequests.size <= fewOutliers;
  return probesSucceed && failing.length <= allowance
    ? failing.filter(isStuck).map(({ id }) => id)
    : [];
}

/**
 * Subtracts these clients' errors from a task's per-second counts. Seconds without client samples use the average
 * share.
 */
export function withoutOutlierErrors(
  seconds: readonly Second[],
  { failed }: ClientStats,
  outliers: readonly string[],
): readonly Second[] {
  const outlierFailures = failed.filter(({ client }) => outliers.includes(client));
  if (outlierFailures.length === 0) return seconds;
  const [outlierErrors, all] = [errorsBy(outlierFailures, "at"), errorsBy(failed, "at")];
  const usualShare = errorsOf(outlierFailures) / errorsOf(failed);
  return seconds.flatMap(({ at, requests, errors }) => {
    const sampled = all.get(at);
    const excused = Math.round(
      errors * (sampled ? (outlierErrors.get(at) ?? 0) / sampled : usualShare),
    );
    return excused === requests
      ? []
      : { at, requests: requests - excused, errors: errors - excused };
  });
}

/** A suffix for the failure message that lists the most often failing requests. "" if the proxies reported none. */
export function failedRequestsText(
  tasks: readonly ClientStats[],
  outliers: readonly string[],
): string {
  const failed = tasks
    .flatMap((task) => task.failed)
    .filter(({ client }) => !outliers.includes(client));
  if (failed.length === 0) return "";
  const worstFirst = [...errorsBy(failed, "request")].sort(([, a], [, b]) => b - a);
  const named = worstFirst.slice(0, requestsNamed).map(([request]) => request);
  return `; the errors were for ${named.join(", ")}${worstFirst.length > requestsNamed ? " and others" : ""}`;
}

function clientsOf(tasks: readonly ClientStats[]): Client[] {
  const clients = new Map<string, Client>();
  const clientOf = (id: string) => {
    const client = clients.get(id) ?? { id, requests: 0, errors: 0, failedRequests: new Set() };
    clients.set(id, client);
    return client;
  };
  for (const { served, failed } of tasks) {
    for (const [id, successes] of served) clientOf(id).requests += successes;
    for (const { client: id, request, errors } of failed) {
      const client = clientOf(id);
      client.requests += errors;
      client.errors += errors;
      client.failedRequests.add(request);
    }
  }
  return [...clients.values()];
}

function errorsBy<K extends "at" | "request">(failed: readonly ClientErrors[], key: K) {
  const sums = new Map<ClientErrors[K], number>();
  for (const visit of failed) sums.set(visit[key], (sums.get(visit[key]) ?? 0) + visit.errors);
  return sums;
}

function errorsOf(failed: readonly ClientErrors[]): number {
  return failed.reduce((sum, { errors }) => sum + errors, 0);
}
