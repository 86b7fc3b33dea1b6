import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { withDeadline } from "../async/deadline.ts";
import type { Clock } from "../clock.ts";
import { dialOptions } from "../dial-options.ts";
import { skepVersion } from "../version.ts";
import { openByProxy } from "./by-proxy.ts";
import { chooseProxy, type Proxies } from "./choose-proxy.ts";

export interface TextResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  /** The body was not read to its end, because of `bytesMax`. */
  readonly isTruncated: boolean;
}

export interface SendRequestOptions extends Omit<RequestOptions, "headers" | "agent"> {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** If omitted, the request goes directly to the server. */
  readonly proxies?: Proxies | undefined;
  readonly timeoutMs: number;
  /** How much of the body is read: 128 KiB by default. With 0, only the headers are waited for. */
  readonly bytesMax?: number;
}

/**
 * Sends one request on a dedicated connection, without following redirects. Rejects with DEADLINE_EXCEEDED if the
 * response is not complete in time, or with the connection's error.
 */
export async function sendRequest(
  clock: Clock,
  url: URL,
  call: SendRequestOptions,
): Promise<TextResponse> {
  const { timeoutMs, bytesMax = 128 * 1024, ...options } = call;
  const cleanup = new AbortController();
  const signal = call.signal ? AbortSignal.any([call.signal, cleanup.signal]) : cleanup.signal;
  const headers = { "user-agent": `skep/${skepVersion}`, ...options.headers };
  const response = open(url, { ...options, headers, signal }).then((message) =>
    read(message, bytesMax),
  );
  try {
    return await withDeadline(clock, timeoutMs, "the answer", response);
  } catch (error) {
    // For a name with several addresses, Node reports an error without a message.
    throw error instanceof AggregateError ? error.errors[0] : error;
  } finally {
    cleanup.abort();
  }
}

async function open(
  url: URL,
  call: Omit<SendRequestOptions, "timeoutMs">,
): Promise<IncomingMessage> {
  const { body, proxies, ...options } = call;
  const proxy = chooseProxy(url, proxies);
  const direct = url.protocol === "https:" ? httpsRequest : httpRequest;
  const request = proxy
    ? await openByProxy(url, options, proxy, { server: { ca: options.ca }, proxy: {} })
    : direct(url, { ...options, ...dialOptions, agent: false });
  return await new Promise((resolve, reject) => {
    request
      .on("response", (response) => resolve(response.on("error", () => {})))
      .on("error", reject)
      .end(body);
  });
}

async function read(response: IncomingMessage, bytesMax: number): Promise<TextResponse> {
  const head = { status: response.statusCode ?? 0, headers: response.headers };
  if (bytesMax === 0) return { ...head, text: "", isTruncated: true };
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) break;
  }
  const text = Buffer.concat(chunks).toString("utf8", 0, bytesMax);
  return { ...head, text, isTruncated: bytes > bytesMax };
}
