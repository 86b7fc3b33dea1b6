import { defaultReceiver } from "../../../api/syntax/webhook-kinds.ts";
import type {
  FailureJson,
  ProblemJson,
  ProblemsJson,
  WebhookJson,
} from "../../../api/wire/problem.ts";
import type { Failure } from "../../../gen/skep/Failure.ts";
import type { ListProblemsResponse } from "../../../gen/skep/ListProblemsResponse.ts";
import type { Problem } from "../../../gen/skep/Problem.ts";
import type { SetWebhookRequestInput } from "../../../gen/skep/SetWebhookRequest.ts";
import type { Webhook } from "../../../gen/skep/Webhook.ts";
import type { JsonObject } from "../fields/json-object.ts";
import { durationJson, readDuration, timestampJson } from "../fields/time.ts";

/** The names of the severity levels 1 to 3. */
const levelNames = ["warning", "critical", "outage"] as const;

export function problemsJson({ problems, silences }: ListProblemsResponse): ProblemsJson {
  const Silences = (silences?.list ?? []).map(({ kind, name, untilMs, levelMax }) => ({
    Kind: kind,
    Name: name,
    Until: new Date(untilMs).toISOString(),
    ...(levelMax && { UpTo: levelNames[levelMax - 1] ?? "outage" }),
  }));
  return { Problems: problems.map(problemJson), ...(Silences.length > 0 && { Silences }) };
}

function problemJson(problem: Problem): ProblemJson {
  return {
    ID: problem.id,
    Kind: problem.kind,
    Object: problem.object,
    ObjectID: problem.objectId,
    Name: problem.name,
    Stack: problem.stack,
    Text: problem.text,
    Severity: problem.severity === "warning" ? "warning" : "critical",
    ...(problem.isOutage && { IsOutage: true }),
    ...(problem.causeId && { CauseID: problem.causeId }),
    ...(problem.sinceMs && { Since: new Date(problem.sinceMs).toISOString() }),
    ...(problem.silencedUntilMs && {
      SilencedUntil: new Date(problem.silencedUntilMs).toISOString(),
    }),
  };
}

export function failureJson(failure: Failure): FailureJson {
  return {
    TaskID: failure.taskId,
    TaskName: failure.taskName,
    Node: failure.hostname,
    Image: failure.image,
    Time: timestampJson(failure.at),
    Cause: failure.cause,
    Count: failure.count,
    ...(failure.memoryKills ? { MemoryKills: failure.memoryKills } : {}),
    ...(failure.isKill && { IsKill: true }),
    Log: failure.logLines,
    LogError: failure.logError,
  };
}

export function webhookJson(webhook: Webhook): WebhookJson {
  const held = [
    webhook.isUrlHeld && ("alerts" as const),
    webhook.isHeartbeatHeld && ("heartbeat" as const),
  ].flatMap((name) => name || []);
  return {
    Receiver: webhook.receiver ?? defaultReceiver,
    Scope: { Stacks: webhook.scope?.stacks ?? ["*"], Hosts: webhook.scope?.hosts ?? true },
    Severity: webhook.severity ?? "warning",
    Server: webhook.url,
    ...(webhook.heartbeatUrl && { HeartbeatServer: webhook.heartbeatUrl }),
    ...(webhook.heartbeatError && { HeartbeatError: webhook.heartbeatError }),
    ...(held.length > 0 && { Held: held }),
    Kind: webhook.kind,
    After: durationJson(webhook.after) ?? 0,
    Name: webhook.name,
    Told: webhook.told.map(problemJson), // the problems that the webhook has been notified of
    ...(webhook.deliveredAt && { DeliveredAt: timestampJson(webhook.deliveredAt) }),
    Error: webhook.error,
  };
}

export function readWebhookSpec(object: JsonObject): SetWebhookRequestInput {
  const scope = object.object("Scope");
  return {
    ...(scope && { scope: { stacks: scope.texts("Stacks"), hosts: scope.flag("Hosts") } }),
    ...(object.text("Severity") && { severity: object.text("Severity") }),
    url: object.text("URL"),
    kind: object.text("Kind"),
    after: readDuration(object, "After"),
    ...(object.has("HeartbeatURL") && { heartbeatUrl: object.text("HeartbeatURL") }),
    ...(object.has("Name") && { name: object.text("Name") }),
  };
}
