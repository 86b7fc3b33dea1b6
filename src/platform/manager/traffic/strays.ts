import type { FailedVisit, Probe, Visitors } from "./task-answers.ts";
import { type Second, shareOf, sumOf } from "./verdict.ts";

// A stray is a client whose errors say nothing about a version, such as a browser tab with the former version's scripts.

/** The errors of further clients always count. */
export const straysMax = 5;
/** So many may outnumber the clients that are served, as at night. */
const fewStrays = 3;
/** A client with a smaller share of errors is served. */
const failingShare = 0.1;
/** A stray repeats itself. Single errors may be the first of many visitors. */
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
 * Pure: the few clients that get errors from tasks which serve the others. Without other visitors, Skep's own GET stands
 * in for them. `shareMin` is the least share of errors that a stray has.
 */
export function straysOf(
  tasks: readonly Visitors[],
  probes: readonly Probe[],
  shareMin = failingShare,
): string[] {
  if (tasks.every(({ failed }) => failed.length === 0)) return [];
  const clients = clientsOf(tasks);
  const served = clients.filter((client) => shareOf(client) < failingShare);
  const failing = clients
    .filter((client) => client.errors >= errorsMin && shareOf(client) >= shareMin)
    .sort((a, b) => b.errors - a.errors);
  const few = failing.some(({ failedRequests }) => failedRequests.has(frontPage)) ? 0 : fewStrays;
  if (sumOf(served).requests >= servedRequestsMin)
    return failing.slice(0, Math.min(straysMax, Math.max(few, served.length))).map(({ id }) => id);
  // A broken application may still answer 404. And a client that asks for all sorts of things may be a proxy for everyone.
  const hasPage = probes.length > 0 && probes.every(({ status }) => status > 0 && status < 400);
  const isStuck = (client: Client) =>
    shareOf(client) >= 0.9 && client.failedRequests.size <= fewStrays;
  return hasPage && failing.length <= few ? failing.filter(isStuck).map(({ id }) => id) : [];
}

/** Pure: the seconds of a task without the errors of these clients. A second without samples is taken to be like the others. */
export function withoutStrays(
  seconds: readonly Second[],
  { failed }: Visitors,
  strays: readonly string[],
): readonly Second[] {
  const ofStrays = failed.filter(({ client }) => strays.includes(client));
  if (ofStrays.length === 0) return seconds;
  const [theirs, all] = [errorsBy(ofStrays, "at"), errorsBy(failed, "at")];
  const usualShare = errorsOf(ofStrays) / errorsOf(failed);
  return seconds.flatMap(({ at, requests, errors }) => {
    const sampled = all.get(at);
    const excused = Math.round(errors * (sampled ? (theirs.get(at) ?? 0) / sampled : usualShare));
    return excused === requests
      ? []
      : { at, requests: requests - excused, errors: errors - excused };
  });
}

/** Pure: continues a verdict with the requests that have failed most often; "" if no proxy has told of any. */
export function failedRequestsText(tasks: readonly Visitors[], strays: readonly string[]): string {
  const failed = tasks
    .flatMap((task) => task.failed)
    .filter(({ client }) => !strays.includes(client));
  if (failed.length === 0) return "";
  const worstFirst = [...errorsBy(failed, "request")].sort(([, a], [, b]) => b - a);
  const named = worstFirst.slice(0, requestsNamed).map(([request]) => request);
  return `; the errors were for ${named.join(", ")}${worstFirst.length > requestsNamed ? " and others" : ""}`;
}

function clientsOf(tasks: readonly Visitors[]): Client[] {
  const clients = new Map<string, Client>();
  const clientOf = (id: string) => {
    const client = clients.get(id) ?? { id, requests: 0, errors: 0, failedRequests: new Set() };
    clients.set(id, client);
    return client;
  };
  for (const { served, failed } of tasks) {
    for (const [id, answers] of served) clientOf(id).requests += answers;
    for (const { client: id, request, errors } of failed) {
      const client = clientOf(id);
      client.requests += errors;
      client.errors += errors;
      client.failedRequests.add(request);
    }
  }
  return [...clients.values()];
}

function errorsBy<K extends "at" | "request">(failed: readonly FailedVisit[], key: K) {
  const sums = new Map<FailedVisit[K], number>();
  for (const visit of failed) sums.set(visit[key], (sums.get(visit[key]) ?? 0) + visit.errors);
  return sums;
}

function errorsOf(failed: readonly FailedVisit[]): number {
  return failed.reduce((sum, { errors }) => sum + errors, 0);
}
