import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { duplexOf } from "../../../src/base/duplex-of.ts";
import type { Caller } from "../../../src/rest/access/caller.ts";
import { commonHeaders, type RestApp } from "../../../src/rest/app.ts";

/** Root on the unix socket. */
const localCaller: Caller = { via: "socket", user: "uid=0", from: "local", disconnect() {} };

/** A request without a socket. */
export interface InjectRequest {
  readonly method: string;
  /** With query; with or without version. */
  readonly path: string;
  /** A string or bytes are sent as they are, anything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
  readonly caller?: Caller;
}

export interface InjectResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Everything that was sent, streams to their end. */
  readonly body: Buffer;
  text(): string;
  json(): unknown;
}

/** Runs one request through the app. For an upgrade, `body` is what the client would send as input. */
export async function inject(app: RestApp, request: InjectRequest): Promise<InjectResponse> {
  const signal = request.signal ?? new AbortController().signal;
  const headers: Record<string, string> = { ...request.headers };
  const body = bodyBytes(request.body);
  if (body !== undefined && headers["content-type"] === undefined) {
    headers["content-type"] = "application/json";
  }
  const reply = await app.handle({
    method: request.method,
    url: request.path,
    headers,
    body: Readable.from(body === undefined ? [] : [body]),
    signal,
    caller: request.caller ?? localCaller,
  });
  switch (reply.kind) {
    case "json":
      return response(reply.status, "application/json", Buffer.from(JSON.stringify(reply.body)), {
        ...reply.headers,
      });
    case "empty":
      return response(reply.status, "", Buffer.alloc(0), { ...reply.headers });
    case "text":
      return response(reply.status, "text/plain; charset=utf-8", Buffer.from(reply.text), {
        ...reply.headers,
      });
    case "stream":
      return response(reply.status, reply.contentType, await buffer(reply.chunks), {
        ...reply.headers,
      });
    case "upgrade": {
      const output = new PassThrough();
      const collected = buffer(output);
      const pipe = duplexOf(Readable.from([]), output);
      await reply.serve(pipe, signal);
      pipe.end();
      return response(101, reply.contentType, await collected, {});
    }
  }
}

function bodyBytes(body: unknown): Buffer | undefined {
  if (body === undefined) return undefined;
  if (body instanceof Uint8Array) return Buffer.from(body);
  return Buffer.from(typeof body === "string" ? body : JSON.stringify(body));
}

function response(
  status: number,
  contentType: string,
  body: Buffer,
  headers: Record<string, string>,
): InjectResponse {
  const type = contentType === "" ? {} : { "Content-Type": contentType };
  return {
    status,
    headers: { ...commonHeaders, ...type, ...headers },
    body,
    text: () => body.toString("utf8"),
    json: () => JSON.parse(body.toString("utf8")),
  };
}
