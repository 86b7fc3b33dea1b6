import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { withDeadline } from "../../../base/async/deadline.ts";
import type { Clock } from "../../../base/clock.ts";
import { skepVersion } from "../../../base/version.ts";

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export interface Call extends Omit<RequestOptions, "headers"> {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** A longer body is cut off, and so is no valid answer. */
const bodyBytesMax = 128 * 1024;

/** Makes one request on a connection of its own, and follows no redirect. Rejects when there is no answer in time. */
export async function sendRequest(clock: Clock, url: URL, call: Call): Promise<Answer> {
  const { body, timeoutMs, ...options } = call;
  const request = (url.protocol === "https:" ? httpsRequest : httpRequest)(url, {
    ...options,
    agent: false,
    headers: { "user-agent": `skep/${skepVersion}`, ...options.headers },
  });
  const response = new Promise<IncomingMessage>((resolve, reject) => {
    request.on("response", resolve).on("error", reject).end(body);
  });
  try {
    return await withDeadline(clock, timeoutMs, "the answer", response.then(read));
  } finally {
    request.destroy();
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
