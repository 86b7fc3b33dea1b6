import type { IncomingMessage, ServerResponse } from "node:http";
import { ApiError } from "../../client/routes/api-error.ts";

/** Parses the body of a request. An empty body gives undefined. Throws an ApiError. */
export async function readJson(request: IncomingMessage, bytesMax: number): Promise<unknown> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  // The excess is read and dropped, because browsers show no response to an interrupted upload.
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= bytesMax) chunks.push(chunk);
  }
  if (bytes > bytesMax) throw new ApiError(413, `The request is larger than ${bytesMax} bytes.`);
  try {
    return bytes === 0 ? undefined : JSON.parse(Buffer.concat(chunks).toString());
  } catch {
    throw new ApiError(400, "The body of the request is not valid JSON.");
  }
}

export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
}
