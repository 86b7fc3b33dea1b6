import type { IncomingMessage } from "node:http";
import { reasonHeader } from "../../api/syntax/reasons/kinds.ts";
import { ApiError } from "../routes/api-error.ts";

/** The error for a response with a status of 400 or more. */
export function apiError(answer: IncomingMessage, bytes: Buffer): ApiError {
  // skepd always sends a message, so an empty body comes from another server.
  const text =
    bytes.toString().trim() ||
    `${answer.statusCode} ${answer.statusMessage} without a message; check that skepd is listening at this address`;
  let message = text;
  try {
    message = (JSON.parse(text) as { message?: string }).message ?? text;
  } catch {
    // The body is not JSON, so it is shown unchanged.
  }
  const reason = answer.headers[reasonHeader]?.toString();
  return new ApiError(answer.statusCode ?? 500, withOwnCommands(message), reason);
}

/** Pure: replaces "docker" by "skep" in the commands that error messages suggest. The API sends Docker's own texts. */
export function withOwnCommands(message: string): string {
  return message.replaceAll(/"docker (?=(?:swarm|node|service|info)\b)/g, '"skep ');
}
