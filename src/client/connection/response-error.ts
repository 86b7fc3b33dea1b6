import type { IncomingMessage } from "node:http";
import { reasonHeader } from "../../api/syntax/reasons/kinds.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import { ApiError, hasReason } from "../routes/api-error.ts";

/** This advice must also work for non-root users, to whom a leaderless manager shows only `skep status`. */
const noLeaderAdvice = `  To see which managers must run:
    skep status
  Only if the missing ones are lost for good, run this as root on the host of one that is left:
    skep swarm init --force-new-cluster`;

/** For a request that only skepd can answer. */
export const needsSkepd =
  "this daemon is not Skep's, and the request needs skepd; choose another host with -H or --context";
const unknownToSkepd =
  "this daemon's version of Skep does not know the request; use the same version for skep and skepd";

/** The error for a response with a status of 400 or more. */
export function apiError(response: IncomingMessage, bytes: Buffer): ApiError {
  // skepd always sends a message, so an empty body comes from another server.
  const text =
    bytes.toString().trim() ||
    `${response.statusCode} ${response.statusMessage} without a message; check that skepd is listening at this address`;
  let message = text;
  let findings: GuardFindingJson[] | undefined;
  try {
    const body: { message?: string; Findings?: GuardFindingJson[] } = JSON.parse(text);
    message = body.message ?? text;
    findings = body.Findings;
  } catch {
    // The body is not JSON, so it is shown unchanged.
  }
  const reason = response.headers[reasonHeader]?.toString();
  const error = new ApiError(response.statusCode ?? 500, rewordApiError(message), reason, findings);
  // Only skepd sends the reason in a header.
  if (hasReason(error, "unknown-route")) error.message = reason ? unknownToSkepd : needsSkepd;
  return error;
}

/** Rewrites an API error for Skep's clients. The API itself keeps Docker's wording, which Docker clients match on. */
export function rewordApiError(message: string): string {
  const text = withSkepCommands(message).replaceAll(/rpc error: code = \w+ desc = /g, "");
  return text.replace(/^The swarm does not have a leader\..*/, `$&\n${noLeaderAdvice}`);
}

/** Replaces "docker" by "skep" in the commands that error messages suggest. The API sends Docker's own texts. */
export function withSkepCommands(message: string): string {
  return message.replaceAll(/"docker (?=(?:swarm|node|service|info)\b)/g, '"skep ');
}
