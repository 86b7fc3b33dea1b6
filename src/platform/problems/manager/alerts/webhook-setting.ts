import { isDeepStrictEqual } from "node:util";
import {
  alertSeverities,
  defaultReceiver,
  requiredKindOf,
  webhookKinds,
  webhookKindsText,
} from "../../../../api/syntax/webhook-kinds.ts";
import { ClusterError, invalidArgument } from "../../../../base/errors.ts";
import type { SetWebhookRequest } from "../../../../gen/skep/SetWebhookRequest.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { durationMs, toDuration } from "../../../../model/time.ts";
import { routingKeyParameter } from "./pagerduty-events.ts";
import { everything } from "./route-problems.ts";
import { discordPath, kindOf } from "./webhook-request.ts";

const alertDelayMs = { min: 1_000, usual: 60_000, max: 86_400_000 };
const urlLengthMax = 2_000;
const nameLengthMax = 60;
const stacksMax = 100;
const receiverName = /^[a-zA-Z0-9][\w-]{0,39}$/;
const stackPattern = /^(\*|[a-zA-Z0-9][\w.-]{0,62}\*?)$/;

/** Applies a request to the webhook settings. Throws INVALID_ARGUMENT, never quoting the URL, which is a secret. */
export function nextWebhook(current: Webhook | undefined, request: SetWebhookRequest): Webhook {
  const { receiver } = request;
  if (receiver && request.heartbeatUrl)
    throw invalid("the heartbeat is for the whole swarm, so set it without --receiver");
  const url = request.url || current?.url || "";
  const heartbeatUrl = request.heartbeatUrl ?? current?.heartbeatUrl;
  if (heartbeatUrl) parseUrl(heartbeatUrl, "the URL of its heartbeat");
  // No alert URL is needed if the request sets a heartbeat, or edits a webhook that has only a heartbeat.
  const isHeartbeatOnly = url === "" && request.kind === "" && Boolean(heartbeatUrl || current);
  const sameReceiver = url === current?.url ? current : undefined;
  let kind = "";
  if (!isHeartbeatOnly) {
    const address = parseUrl(url);
    kind = request.kind || sameReceiver?.kind || detectKind(address, current);
    checkKind(kind, address);
  }
  const delayMs = durationMs(request.after ?? current?.after, alertDelayMs.usual);
  if (delayMs < alertDelayMs.min || delayMs > alertDelayMs.max) {
    throw invalid("the time after which an alert is sent (--after) must be from 1s to 24h");
  }
  const name = request.name ?? current?.name ?? "";
  if (name.length > nameLengthMax || /\p{Cc}/u.test(name)) {
    throw invalid(`its name must be one line of at most ${nameLengthMax} characters`);
  }
  // A new URL starts with no open alerts (`told`), so it is notified of all existing problems.
  const { told = [], error = "", deliveredAt = null, unconfirmed } = sameReceiver ?? {};
  const heartbeatError = heartbeatUrl === current?.heartbeatUrl && current?.heartbeatError;
  return {
    ...routingOf(current, request),
    url,
    ...(heartbeatUrl && { heartbeatUrl }),
    ...(heartbeatError && { heartbeatError }),
    // A URL that the request gives is the user's choice, even if a restored swarm had held it.
    ...(current?.isUrlHeld && !request.url && { isUrlHeld: true }),
    ...(current?.isHeartbeatHeld &&
      request.heartbeatUrl === undefined && { isHeartbeatHeld: true }),
    kind,
    after: toDuration(delayMs),
    name,
    told,
    ...(unconfirmed && { unconfirmed }),
    error,
    deliveredAt,
  };
}

// Leaves out what has its default, so that such a receiver needs no feature.
function routingOf(
  current: Webhook | undefined,
  { receiver, ...request }: SetWebhookRequest,
): Pick<Webhook, "receiver" | "scope" | "severity"> {
  if (receiver && !receiverName.test(receiver))
    throw invalid('the name of a receiver has up to 40 letters, digits, "-" and "_"');
  const severity = request.severity ?? current?.severity ?? "warning";
  if (!alertSeverities.some((known) => known === severity))
    throw invalid(`its severity must be one of ${alertSeverities.join(", ")}`);
  const { stacks, hosts } = request.scope ?? current?.scope ?? everything;
  const scope = { stacks: [...new Set(stacks)], hosts };
  if (stacks.length === 0 && !hosts) throw invalid("it must be for a stack, or for the hosts");
  if (stacks.length > stacksMax) throw invalid(`it can be for at most ${stacksMax} stacks`);
  const wrong = stacks.find((stack) => !stackPattern.test(stack));
  if (wrong !== undefined)
    throw invalid(`"${wrong.slice(0, 80)}" is not the name of a stack, which may end in *`);
  return {
    ...(receiver && { receiver }),
    ...(!isDeepStrictEqual(scope, everything) && { scope }),
    ...(severity !== "warning" && { severity }),
  };
}

/** Redacts the webhook's URLs to their origins, for display. */
export function withoutSecret(webhook: Webhook): Webhook {
  return {
    ...webhook,
    kind: kindOf(webhook),
    url: webhook.url && new URL(webhook.url).origin,
    ...(webhook.heartbeatUrl && { heartbeatUrl: new URL(webhook.heartbeatUrl).origin }),
  };
}

export function noWebhook(receiver: string, hasOthers: boolean): ClusterError {
  const text =
    receiver || hasOthers
      ? `the swarm has no receiver ${receiver.slice(0, 80) || defaultReceiver}: "skep swarm webhook ls" lists the names for --receiver`
      : 'the swarm has no webhook: set one with "skep swarm webhook set"';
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

function checkKind(kind: string, url: URL): void {
  if (!webhookKinds.some((known) => known === kind))
    throw invalid(`its kind must be ${webhookKindsText}`);
  if (kind === "pagerduty" && !/^\w{32}$/.test(url.searchParams.get(routingKeyParameter) ?? "")) {
    throw invalid(
      `the URL for PagerDuty must end with ?${routingKeyParameter}= and the 32 characters of an integration key`,
    );
  }
  if (kind === "ntfy" && !/\/[\w-]{1,64}$/.test(url.pathname)) {
    throw invalid("the URL for ntfy must end with its topic, as in https://ntfy.sh/TOPIC");
  }
}

function detectKind(url: URL, current: Webhook | undefined): string {
  const requiredKind = requiredKindOf(url);
  if (requiredKind) return requiredKind;
  if (discordPath.test(url.pathname)) return "discord";
  if (/^\/webhookb2\/|\/workflows\/[^/]+\/triggers\//.test(url.pathname)) return "teams";
  if (current?.url && new URL(current.url).origin === url.origin) return current.kind;
  return url.hostname.startsWith("ntfy.") ? "ntfy" : "slack";
}

function invalid(problem: string): ClusterError {
  return invalidArgument(`the webhook cannot be set: ${problem}`);
}
