import type { ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { acceptHeader } from "../../api/wire/guard.ts";
import { warningHeader } from "../../api/wire/warning-header.ts";
import { requireGrepSupport } from "../../client/connection/require-grep.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { type JsonCall, type SocketCall, sendAll } from "./route.ts";

/** Passes a request to the daemon. Of the browser's headers, only the answers reach it, so it never sees the token. */
export async function forwardToApi(
  method: string | undefined,
  path: string,
  { client, body, signal }: JsonCall,
  response: ServerResponse,
): Promise<void> {
  if (method !== "GET" && method !== "POST" && method !== "DELETE") {
    throw new ApiError(405, "The console forwards only GET, POST and DELETE requests.");
  }
  const answers = response.req.headers[acceptHeader]?.toString();
  const headers = answers ? { [acceptHeader]: answers } : undefined;
  const upstream = await client.stream(method, path, { body, headers, signal });
  const warnings = upstream.headers[warningHeader];
  if (warnings) response.setHeader(warningHeader, warnings);
  response.writeHead(upstream.statusCode ?? 502, { "Content-Type": "application/json" });
  await pipeline(upstream, response);
}

/** Sends the response to GET `?path=`, which may be endless, over a WebSocket. */
export async function followApi({ client, query, socket, signal }: SocketCall): Promise<void> {
  const path = query.get("path") ?? "";
  if (!path.startsWith("/")) throw new ApiError(400, "The path must begin with a slash.");
  // Use a separate connection. Over ssh the pool is small, and endless streams would exhaust it.
  const options = { headers: { Connection: "close" }, signal };
  const response = await client.forStreaming().stream("GET", path, options);
  requireGrepSupport(Object.fromEntries(new URLSearchParams(path.split("?")[1])), response);
  await sendAll(socket, response);
}
