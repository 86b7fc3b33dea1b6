import type { Clock } from "../../../../base/clock.ts";
import { isClusterError } from "../../../../base/errors.ts";
import { ProxyRefusal } from "../../../../base/http/by-proxy.ts";
import type { Proxies } from "../../../../base/http/choose-proxy.ts";
import { sendRequest } from "../../../../base/http/send-request.ts";
import { field } from "../../../../base/json-field.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { pagerDutyRequests } from "./pagerduty-events.ts";
import type { Message } from "./plan-message.ts";
import { kindOf, requestFor } from "./webhook-request.ts";

const timeoutMs = 10_000;
const headers = { "Content-Type": "application/json" };

interface Deps {
  readonly clock: Clock;
  readonly proxies?: Proxies | undefined;
}

/**
 * Posts a message. Returns "" on success, otherwise the error. The error never quotes the secret URL, or the response
 * body, which may echo it. Redirects are not followed.
 */
export async function postMessage(
  webhook: Webhook,
  message: Message,
  deps: Deps,
  signal?: AbortSignal,
): Promise<string> {
  const kind = kindOf(webhook);
  const requests =
    kind === "pagerduty"
      ? pagerDutyRequests(webhook, message)
      : [requestFor({ ...webhook, kind }, message)];
  for (const { url, body } of requests) {
    const error = await send(url, { method: "POST", body: JSON.stringify(body) }, deps, signal);
    if (error !== "") return error;
  }
  return "";
}

/** Calls a heartbeat URL, and resolves like `postMessage`. Older versions of Uptime Kuma take only GET. */
export function callHeartbeat(url: string, deps: Deps, signal?: AbortSignal): Promise<string> {
  return send(new URL(url), { method: "GET" }, deps, signal);
}

async function send(
  url: URL,
  request: { readonly method: string; readonly body?: string },
  { clock, proxies }: Deps,
  signal?: AbortSignal,
): Promise<string> {
  try {
    // `bytesMax: 0` skips the response body.
    const call = { ...request, headers, proxies, signal, timeoutMs, bytesMax: 0 };
    const { status } = await sendRequest(clock, url, call);
    return status >= 200 && status < 300 ? "" : describeHttpError(status, request.method);
  } catch (error) {
    if (isClusterError(error, "DEADLINE_EXCEEDED")) {
      return `it did not answer within ${timeoutMs / 1000} seconds`;
    }
    if (error instanceof ProxyRefusal) return error.message;
    const code = field(error, "code");
    return `the connection to it failed (${typeof code === "string" ? code : "invalid request"})`;
  }
}

function describeHttpError(status: number, method: string): string {
  const start = `it answered with HTTP status ${status}`;
  if (status === 429 || status >= 500) return start;
  if (status < 400) return `${start}: set the URL to which it redirects`;
  return `${start}: check its URL${method === "POST" ? " and its kind" : ""}`;
}
