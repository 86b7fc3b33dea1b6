import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { withDeadline } from "../../base/async/deadline.ts";
import type { Clock } from "../../base/clock.ts";
import { dialOptions } from "../../base/dial-options.ts";
import { isClusterError } from "../../base/errors.ts";
import { field } from "../../base/json-field.ts";
import type { Webhook } from "../../gen/skep/Webhook.ts";
import { type Message, requestFor } from "./webhook-request.ts";

const timeoutMs = 10_000;

/**
 * Posts a message. Resolves with "" once the receiver has taken it, and otherwise with the reason. That never quotes the
 * URL or the answer, which may repeat it. Redirects are not followed.
 */
export async function postMessage(
  webhook: Webhook,
  message: Message,
  clock: Clock,
  signal?: AbortSignal,
): Promise<string> {
  const ending = new AbortController();
  const end = (): void => ending.abort();
  signal?.addEventListener("abort", end);
  try {
    const { url, body } = requestFor(webhook, message);
    const posted = post(url, JSON.stringify(body), ending.signal);
    const { statusCode = 0 } = await withDeadline(clock, timeoutMs, "the webhook", posted);
    return statusCode >= 200 && statusCode < 300 ? "" : refusalOf(statusCode);
  } catch (error) {
    if (isClusterError(error, "DEADLINE_EXCEEDED")) {
      return `it did not answer within ${timeoutMs / 1000} seconds`;
    }
    const code = field(error instanceof AggregateError ? error.errors[0] : error, "code");
    return `the connection to it failed (${typeof code === "string" ? code : "invalid request"})`;
  } finally {
    signal?.removeEventListener("abort", end);
    end();
  }
}

function post(url: URL, json: string, signal: AbortSignal): Promise<IncomingMessage> {
  const request = url.protocol === "https:" ? httpsRequest : httpRequest;
  const headers = { "Content-Type": "application/json", "User-Agent": "skep" };
  return new Promise((resolve, reject) => {
    request(url, { ...dialOptions, method: "POST", headers, agent: false, signal }, (response) =>
      resolve(response.on("error", () => {})),
    )
      .on("error", reject)
      .end(json);
  });
}

function refusalOf(status: number): string {
  const start = `it answered with HTTP status ${status}`;
  if (status === 429 || status >= 500) return start;
  return `${start}: ${status < 400 ? "set the URL to which it redirects" : "check its URL and its kind"}`;
}
