import type { JournalEntryJson, JournalKind } from "../../../api/wire/history.ts";
import { formatDuration } from "../../../base/duration.ts";
import { clausesOf } from "../../../base/message-layout.ts";
import { utcTimeText } from "../../../base/utc-time.ts";
import type { Entry, JournalEvent } from "../../../platform/problems/model/entry.ts";
import type { Series } from "../../../platform/problems/model/journal-api.ts";
import { objectChangeTexts, serviceChangeTexts, shortDigests } from "./change-text.ts";
import { journalActions } from "./journal-actions.ts";

/** Longer lists are cut off with "and N more". */
const listedMax = 8;

const kinds: Readonly<Record<JournalEvent["type"], JournalKind>> = {
  "release-begun": "release",
  "release-ended": "release",
  request: "change",
  spec: "change",
  autoscale: "change",
  "stack-expired": "change",
  backup: "backup",
  transfer: "restore",
  "auto-restore": "restore",
  "swarm-restored": "restore",
  failure: "failure",
  fenced: "failure",
  "update-failed": "failure",
  run: "job",
  node: "node",
  election: "election",
  problem: "problem",
  "problem-changed": "problem",
};

export const journalKinds: readonly string[] = [...new Set(Object.values(kinds))];

/** The category of a journal event. Undefined for an event type that only newer managers know. */
export function journalKindOf(fact: JournalEvent): JournalKind | undefined {
  if (fact.type === "request") return journalActions[fact.route]?.kind ?? kinds.request;
  return fact.type === "transfer" && fact.kind === "TRANSFER_MOVE" ? "change" : kinds[fact.type];
}

/** Formats a series of repeated entries as one API entry, with the time of the first. */
export function entryJson({ first, count, lastMs }: Series): JournalEntryJson {
  const { atMs, fact, user = "", stack = "", services = [], node = "", volume = "" } = first;
  const span = lastMs > atMs ? ` in ${durationText(lastMs - atMs)}` : "";
  return {
    Time: atMs / 1000,
    Kind: journalKindOf(fact) ?? "change",
    Text: withoutTaskIds(textOf(first)) + (count > 1 ? ` (${count} times${span})` : ""),
    User: user,
    Stack: stack,
    Services: services,
    Node: node,
    Volume: volume,
    IsFault: isFault(fact),
    ...(count > 1 && { Count: count, LastTime: lastMs / 1000 }),
    ...("tookMs" in fact && { Seconds: fact.tookMs / 1000 }),
  };
}

function isFault(fact: JournalEvent): boolean {
  // A problem has one event for its start, and one with `lastedMs` for its end.
  if (fact.type === "problem") return fact.lastedMs === undefined;
  if (fact.type === "problem-changed") return true;
  if (fact.type === "node") return fact.change === "down";
  return journalKindOf(fact) === "failure" || ("error" in fact && fact.error !== undefined);
}

function textOf({ fact, stack, services: [service] = [], node, volume }: Entry): string {
  switch (fact.type) {
    case "release-begun":
      return `Release ${fact.number} of stack ${stack} began${releaseText(fact)}`;
    case "release-ended":
      return `Release ${fact.number} of stack ${stack} ${outcomeText(fact, "was deployed", " and was undone")}`;
    case "request": {
      const details = Object.entries(fact.details).map(([key, value]) =>
        key === "rollback"
          ? `rolled back${Number(value) > 0 ? ` to revision ${value}` : ""}`
          : `${key} ${value}`,
      );
      const { text: template = `${fact.route} %`, target } = journalActions[fact.route] ?? {};
      const changeTexts = target === "service" ? serviceChangeTexts : objectChangeTexts;
      const text = template.replace("%", () => fact.name);
      return text + listText([...details, ...changeTexts(fact.changes ?? [])]);
    }
    case "spec":
      return `Service ${service} was ${fact.action}${listText(serviceChangeTexts(fact.changes))}`;
    case "update-failed":
      return `The update of service ${service} failed: ${fact.message}`;
    case "autoscale":
      return `Service ${service} was scaled from ${fact.from} to ${fact.to} replicas: ${fact.reason}`;
    case "transfer": {
      const done = {
        TRANSFER_MOVE: `moved from ${fact.from} to ${node}`,
        TRANSFER_RESTORE: `restored${fact.missing ? " automatically" : ""} on ${node} from backup ${fact.backup.slice(0, 8)}`,
        TRANSFER_CLONE: `restored on ${node} from a stale copy of another volume`,
        TRANSFER_USE: `switched to a copy on ${node}`,
        TRANSFER_EMPTY: `replaced by an empty one on ${node}`,
      }[fact.kind];
      if (fact.error !== undefined) return `Volume ${volume} could not be ${done}: ${fact.error}`;
      if (!fact.missing) return `Volume ${volume} was ${done}`;
      const [from, until] = [fact.missing.fromMs, fact.missing.untilMs].map(utcTimeText);
      return `Volume ${volume} was ${done}: the writes on ${fact.from} from ${from} to ${until} are missing`;
    }
    case "backup": {
      const pause = fact.pauseMs > 0 ? `paused its containers for ${pauseText(fact.pauseMs)}` : "";
      if (fact.error === undefined)
        return `Volume ${volume} was backed up as ${fact.backup.slice(0, 8)}, ${pause ? `which ${pause}` : "without a pause"}`;
      return `The backup of volume ${volume} ${pause && `${pause}, and `}failed: ${fact.error}`;
    }
    case "auto-restore":
      return fact.step === "begun"
        ? `Skep began to restore volume ${volume} on ${node} to ${utcTimeText(fact.backupMs)}, after the loss of node ${fact.from}`
        : `The automatic restore of volume ${volume} on ${node} was dropped, and has not replaced its data on ${fact.from}`;
    case "fenced":
      return `Node ${node} reported that task ${fact.task} was ${fact.cause}`;
    case "problem-changed":
      return `A problem changed: ${fact.text}`;
    case "swarm-restored":
      return "The swarm went on from a backup";
    case "stack-expired":
      return `Stack ${stack} expired`;
    case "failure":
      return `Task ${fact.task} ${fact.isKill ? "lost a process" : "failed"}${node ? ` on ${node}` : ""}: ${fact.cause}`;
    case "run":
      return `Job ${service} ${outcomeText(fact, "completed")}`;
    case "node":
      return `Node ${node} ${nodeText(fact)}`;
    case "election":
      return `Manager ${node} became the leader`;
    case "problem":
      if (fact.lastedMs === undefined) return `A problem began: ${fact.text}`;
      return `A problem was over after ${durationText(fact.lastedMs)}: ${clausesOf(fact.text)[0]}`;
  }
}

function pauseText(ms: number): string {
  return ms < 1_000 ? `${ms}ms` : `${(ms / 1_000).toFixed(1)}s`;
}

function releaseText(fact: Extract<JournalEvent, { type: "release-begun" }>): string {
  // Shortens the commit hash to 8 digits, and keeps any suffix.
  const commit = fact.commit.replace(/^([\da-f]{8})[\da-f]+/, "$1");
  const origin = fact.rollbackTo
    ? ` as a rollback to release ${fact.rollbackTo}`
    : commit && ` from commit ${commit}`;
  const parts = [
    ...fact.variables.map((name) => `variable ${name}`),
    ...fact.steps.map(({ name, action, image }) =>
      action === "STEP_REMOVE" ? `removes ${name}` : `${name} with ${shortDigests(image)}`,
    ),
    ...fact.files.map((name) => `new content of ${name}`),
  ];
  return origin + listText(parts);
}

function outcomeText(
  fact: { tookMs: number; error?: string | undefined },
  success: string,
  afterFailure = "",
): string {
  const took = durationText(fact.tookMs);
  return fact.error === undefined
    ? `${success} in ${took}`
    : `failed after ${took}${afterFailure}: ${fact.error}`;
}

function nodeText({ change, detail }: Extract<JournalEvent, { type: "node" }>): string {
  return {
    joined: `joined as a ${detail}`,
    removed: "was removed",
    down: `went down${detail && `: ${detail}`}`,
    back: "came back",
    "shutting-down": "began to shut down",
    promoted:
      detail === "down"
        ? "was promoted, and becomes a manager when it is back"
        : "became a manager",
    demoted: "became a worker",
    // A node reports its version as DOCKER_VERSION+skep.SKEP_VERSION.
    version: `now runs version ${detail.replace(/.*\+skep\./, "")}`,
  }[change];
}

function listText(items: readonly string[]): string {
  const more = items.length > listedMax ? `; and ${items.length - listedMax} more` : "";
  return items.length === 0 ? "" : `: ${items.slice(0, listedMax).join("; ")}${more}`;
}

// The entry of the task's failure has its name.
function withoutTaskIds(text: string): string {
  return text
    .replace(/: task [0-9a-z]{25}:/g, ":")
    .replace(/\btask [0-9a-z]{25}\b(: task(?=:))?/g, "a task");
}

function durationText(ms: number): string {
  const roundedNanos = ms < 1000 ? Math.round(ms) * 1e6 : Math.round(ms / 1000) * 1e9;
  return formatDuration(roundedNanos);
}
