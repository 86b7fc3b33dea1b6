import { ClusterError, invalidArgument } from "../../../../base/errors.ts";
import type { SetWebhookRequest } from "../../../../gen/skep/SetWebhookRequest.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { durationMs, toDuration } from "../../../../model/time.ts";
import { discordPath } from "./webhook-request.ts";

const kinds = ["slack", "mattermost", "discord", "teams", "ntfy"];
const afterMs = { min: 1_000, usual: 60_000, max: 86_400_000 };
const urlLengthMax = 2_000;
const nameLengthMax = 60;

/** Pure: the webhook after a request. Throws INVALID_ARGUMENT, with a message that never quotes the URL. */
export function nextWebhook(present: Webhook | undefined, request: SetWebhookRequest): Webhook {
  const url = request.url || present?.url || "";
  const heartbeatUrl = request.heartbeatUrl ?? present?.heartbeatUrl;
  if (heartbeatUrl) parseUrl(heartbeatUrl, "the URL of its heartbeat");
  const isAlone = url === "" && request.kind === "" && Boolean(heartbeatUrl || present);
  const address = isAlone ? undefined : parseUrl(url);
  const same = url === present?.url ? present : undefined;
  const kind = address ? request.kind || same?.kind || kindOf(address, present) : "";
  if (address && !kinds.includes(kind))
    throw invalid("its kind must be slack, mattermost, discord, teams or ntfy");
  if (address && kind === "ntfy" && !/\/[\w-]{1,64}$/.test(address.pathname)) {
    throw invalid("the URL for ntfy must end with its topic, as in https://ntfy.sh/TOPIC");
  }
  const ms = durationMs(request.after ?? present?.after, afterMs.usual);
  if (ms < afterMs.min || ms > afterMs.max) {
    throw invalid("the time after which an alert is sent (--after) must be from 1s to 24h");
  }
  const name = request.name ?? present?.name ?? "";
  if (name.length > nameLengthMax || /\p{Cc}/u.test(name)) {
    throw invalid(`its name must be one line of at most ${nameLengthMax} characters`);
  }
  // Another receiver knows nothing yet, so it is told of the problems that exist.
  const { told = [], error = "", deliveredAt = null } = same ?? {};
  const heartbeatError = heartbeatUrl === present?.heartbeatUrl && present?.heartbeatError;
  return {
    url,
    ...(heartbeatUrl && { heartbeatUrl }),
    ...(heartbeatError && { heartbeatError }),
    kind,
    after: toDuration(ms),
    name,
    told,
    error,
    deliveredAt,
  };
}

/** Pure: the webhook as administrators see it. */
export function withoutSecret(webhook: Webhook): Webhook {
  return {
    ...webhook,
    url: webhook.url && new URL(webhook.url).origin,
    ...(webhook.heartbeatUrl && { heartbeatUrl: new URL(webhook.heartbeatUrl).origin }),
  };
}

export function noWebhook(): ClusterError {
  const text = 'the swarm has no webhook: set one with "skep swarm webhook set"';
  return new ClusterError("NOT_FOUND", text);
}

function parseUrl(text: string, subject = "its URL"): URL {
  if (text === "") throw invalid("give its URL");
  const url =
    text.length <= urlLengthMax && !/\s/.test(text) && URL.canParse(text) && new URL(text);
  if (url && ["http:", "https:"].includes(url.protocol)) return url;
  throw invalid(
    `${subject} must begin with https:// or http://, name a host, and have no blanks and at most ${urlLengthMax} characters`,
  );
}

function kindOf(url: URL, present: Webhook | undefined): string {
  if (discordPath.test(url.pathname)) return "discord";
  if (/^\/webhookb2\/|\/workflows\/[^/]+\/triggers\//.test(url.pathname)) return "teams";
  if (present?.url && new URL(present.url).origin === url.origin) return present.kind;
  return url.hostname.startsWith("ntfy.") ? "ntfy" : "slack";
}

function invalid(problem: string): ClusterError {
  return invalidArgument(`the webhook cannot be set: ${problem}`);
}
