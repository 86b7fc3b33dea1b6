import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { RequestOptions } from "node:https";
import { anySignal } from "../../../base/async/any-signal.ts";
import { withDeadline } from "../../../base/async/deadline.ts";
import type { Clock } from "../../../base/clock.ts";
import { sendSingleRequest } from "../../../base/http/by-proxy.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import { skepVersion } from "../../../base/version.ts";

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export interface Call extends Omit<RequestOptions, "headers"> {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly proxies?: Proxies | undefined;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** A longer body is cut off, and so is no valid answer. */
const bodyBytesMax = 128 * 1024;

/** Makes one request on a connection of its own, and follows no redirect. Rejects when there is no answer in time. */
export async function sendRequest(clock: Clock, url: URL, call: Call): Promise<Answer> {
  const { timeoutMs, proxies, ...options } = call;
  const ending = new AbortController();
  const signal = anySignal(call.signal, ending.signal);
  const headers = { "user-agent": `skep/${skepVersion}`, ...options.headers };
  const response = sendSingleRequest(url, { ...options, headers, signal }, proxies);
  try {
    return await withDeadline(clock, timeoutMs, "the answer", response.then(read));
  } finally {
    ending.abort();
  }
}

async function read(response: IncomingMessage): Promise<Answer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bodyBytesMax) break;
  }
  const text = Buffer.concat(chunks).toString();
  return { status: response.statusCode ?? 0, headers: response.headers, text };
}
