// PagerDuty's Events API v2 takes no messages, but events that open and close incidents. An incident stands for a root
// cause with its consequences, and stays open until the last of them is over. All events are idempotent.
import { createHash } from "node:crypto";
import { clausesOf } from "../../../../base/message-layout.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { groupsByRoot, rootIdOf } from "../detection/conditions.ts";
import { levelOf } from "../detection/levels.ts";
import { type AlertUpdates, type Message, openAlertsAfter } from "./plan-message.ts";

/** The query parameter of the webhook's URL that holds the integration key. It is sent in the body instead. */
export const routingKeyParameter = "routing_key";

const summaryLengthMax = 1_024;
const dedupKeyLengthMax = 255;
/** Keeps an event far below PagerDuty's 512 KB. Further problems of an incident are counted. */
const detailsMax = 50;
/** Further incidents wait for the next message, so that a throttled delivery keeps its progress. */
const incidentsPerMessageMax = 10;

/** Part of the key, because a repeated trigger is only logged: a warning that turns critical must page anew. */
const severities = ["warning", "critical"] as const;

type Target = Pick<Webhook, "url" | "name" | "told">;

/** The events that bring the incidents in line with the open alerts after the message, and where to post them. */
export function pagerDutyRequests(webhook: Target, message: Message): { url: URL; body: object }[] {
  const url = new URL(webhook.url);
  const routingKey = url.searchParams.get(routingKeyParameter);
  url.searchParams.delete(routingKeyParameter);
  return eventsOf(webhook, message).map((event) => ({
    url,
    body: { routing_key: routingKey, ...event },
  }));
}

/** The updates of as many incidents as one message may change, the most severe first. */
export function firstIncidents(updates: Required<AlertUpdates>): Required<AlertUpdates> {
  const { begun, worse, changed, causes, better, over } = updates;
  const urgentFirst = [...begun, ...worse, ...changed].sort((a, b) => levelOf(b) - levelOf(a));
  const allRootIds = new Set([...urgentFirst, ...over, ...better].map(rootIdOf));
  const rootIds = [...allRootIds].slice(0, incidentsPerMessageMax);
  const first = (problems: readonly Problem[]) =>
    problems.filter((problem) => rootIds.includes(rootIdOf(problem)));
  return {
    begun: first(begun),
    worse: first(worse),
    changed: first(changed),
    causes: first(causes),
    better: first(better),
    over: first(over),
  };
}

/** The ids of the root causes for which the updates send a trigger. */
export function triggeredIds(openAlerts: readonly Problem[], updates: AlertUpdates): string[] {
  const { begun, worse = [], changed = [], better = [] } = updates;
  const openIds = new Set(openAlerts.map(rootIdOf));
  // An improvement pages nobody, unless the problem has outlived its cause and needs its own incident.
  const moved = better.filter((problem) => !openIds.has(rootIdOf(problem)));
  return [...new Set([...begun, ...worse, ...changed, ...moved].map(rootIdOf))];
}

function eventsOf({ name, told }: Target, message: Message): object[] {
  const source = name || "Skep";
  const keyOf = (id: string, severity: string) => dedupKey(message.clusterId ?? "", id, severity);
  const resolve = (id: string, severity: string) => ({
    event_action: "resolve",
    dedup_key: keyOf(id, severity),
  });
  const trigger = (id: string, severity: string, text: string, fields: object = {}) => ({
    event_action: "trigger",
    dedup_key: keyOf(id, severity),
    client: "Skep",
    payload: { summary: shortened(`${source}: ${text}`), source, severity, ...fields },
  });
  if (message.isTest) return [trigger("test", "info", message.note ?? ""), resolve("test", "info")];

  const open = openAlertsAfter(told, message);
  const triggers = triggeredIds(told, message).flatMap((id) => {
    const members = open.filter((problem) => rootIdOf(problem) === id);
    const isCritical = members.some(({ severity }) => severity === "critical");
    const { text, ...fields } = describeIncident(id, members, message.causes ?? []);
    if (!isCritical) return [trigger(id, "warning", text, fields)];
    return [trigger(id, "critical", text, fields), resolve(id, "warning")];
  });
  const openIds = new Set(open.map(rootIdOf));
  const resolves = [...new Set([...told.map(rootIdOf), ...(message.abandonedIds ?? [])])]
    .filter((id) => !openIds.has(id))
    .flatMap((id) => severities.map((severity) => resolve(id, severity)));
  const events = [...triggers, ...resolves];
  // PagerDuty accepts and drops the end of an unknown incident, which proves that deliveries work.
  return events.length > 0 ? events : [resolve("test", "info")];
}

function describeIncident(id: string, members: readonly Problem[], causes: readonly Problem[]) {
  const cause = causes.filter((problem) => problem.id === id);
  const consequences = members.filter((problem) => !cause.length || problem.id !== id);
  const problems = groupsByRoot([...cause, ...consequences]).flat();
  const [root, worst] = problems;
  const more = problems.length - detailsMax;
  return {
    text: [root, worst].flatMap((it) => (it ? clausesOf(it.text).slice(0, 1) : [])).join("; "),
    component: root?.name,
    class: root?.kind,
    ...(root?.stack && { group: root.stack }),
    ...(root?.sinceMs && { timestamp: new Date(root.sinceMs).toISOString() }),
    custom_details: {
      problems: problems.slice(0, detailsMax).map(({ text }) => text),
      ...(more > 0 && { more }),
    },
  };
}

// The cluster's id keeps the incidents of swarms apart that share an integration key.
function dedupKey(clusterId: string, id: string, severity: string): string {
  const key = `skep/${clusterId}/${id}/${severity}`;
  if (Buffer.byteLength(key) <= dedupKeyLengthMax) return key;
  return `skep/${createHash("sha256").update(key).digest("hex")}`;
}

function shortened(text: string): string {
  if (text.length <= summaryLengthMax) return text;
  // Do not leave half of a surrogate pair.
  return `${text.slice(0, summaryLengthMax - 1).replace(/\p{Cs}$/u, "")}…`;
}
