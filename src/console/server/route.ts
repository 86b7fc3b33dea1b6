import type { WebSocket } from "ws";
import type { Mask } from "../../api/syntax/variables/mask.ts";
import type { SocketErrorJson } from "../../api/wire/console.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import { errorMessage, isClusterError } from "../../base/errors.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { GuardRefusal, nameOf } from "../../operations/guard/review-findings.ts";
import type { RequestSession } from "./request-session.ts";

export interface JsonCall {
  readonly client: ApiClient;
  /** Its messages reach the page with the error, or with a result that is an object or undefined. */
  readonly session: RequestSession;
  /** The parsed body, which the route must check. */
  readonly body: unknown;
  /** Aborted when the browser disconnects. */
  readonly signal: AbortSignal;
}

export interface SocketCall {
  readonly client: ApiClient;
  /** The route must send the messages itself. */
  readonly session: RequestSession;
  readonly query: URLSearchParams;
  /** The route may send only binary messages, because a text message reports an error. */
  readonly socket: WebSocket;
  /** Aborted when the socket has closed. */
  readonly signal: AbortSignal;
}

/** Answers a POST request with JSON. */
export type JsonRoute = (call: JsonCall) => Promise<unknown>;

/** Serves a WebSocket, which is closed when the promise settles. The page receives the error of a rejection. */
export type SocketRoute = (call: SocketCall) => Promise<void>;

/** Sends the chunks no faster than the browser reads them. */
export async function sendAll(socket: WebSocket, chunks: AsyncIterable<Buffer>): Promise<void> {
  for await (const chunk of chunks) {
    await new Promise<void>((resolve, reject) => {
      socket.send(chunk, (error) => (error ? reject(error) : resolve()));
    });
  }
}

/** Converts an error to the HTTP status and message sent to the page, with the findings that need an answer. */
export function errorResponseOf(error: unknown, session?: RequestSession): SocketErrorJson {
  const mask = session?.masks.message ?? String;
  const message = mask(error instanceof GuardRefusal ? error.summary : errorMessage(error));
  if (error instanceof ApiError || error instanceof GuardRefusal) {
    const status = error instanceof ApiError ? error.status : 409;
    const Findings = maskFindings(error.findings, mask);
    return { status, message, ...(Findings.length > 0 && { Findings }) };
  }
  if (isClusterError(error, "INVALID_ARGUMENT")) return { status: 400, message };
  return { status: isClusterError(error, "UNAVAILABLE") ? 502 : 500, message };
}

/** Masks the texts of findings. The names stay, because the answers must match them. */
export function maskFindings(
  findings: readonly GuardFindingJson[],
  mask: Mask,
): GuardFindingJson[] {
  return findings.map((finding) => ({
    ...finding,
    Name: nameOf(finding),
    Text: mask(finding.Text),
    Advice: mask(finding.Advice),
  }));
}
