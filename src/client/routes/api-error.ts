import { errorReasonFromText } from "../../api/syntax/reasons/from-texts.ts";
import type { ErrorReason } from "../../api/syntax/reasons/kinds.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";

/** An error response from the daemon or the web console's server. In the browser, status 0 means no response. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly status: number;
  /** An ErrorReason, or an unknown reason from a newer daemon. */
  readonly reason: string | undefined;
  /** The harmful effects for which the change guard rejected the request. */
  readonly findings: readonly GuardFindingJson[];

  constructor(
    status: number,
    message: string,
    reason?: string,
    findings: readonly GuardFindingJson[] = [],
  ) {
    super(message);
    this.findings = findings;
    this.status = status;
    this.reason = reason ?? errorReasonFromText(message);
  }
}

export function hasReason(error: unknown, reason: ErrorReason): boolean {
  return error instanceof ApiError && error.reason === reason;
}

export function hasStatus(error: unknown, ...statuses: number[]): boolean {
  return error instanceof ApiError && statuses.includes(error.status);
}

/** Whether the object of a request does not exist. An unknown route has the same status. */
export function isNotFound(error: unknown): boolean {
  return hasStatus(error, 404) && !hasReason(error, "unknown-route");
}

/** For `catch`, in commands that also work with dockerd: turns the error for one of Skep's own routes into undefined. */
export function ignoreUnknownRoute(error: unknown): undefined {
  if (!hasReason(error, "unknown-route")) throw error;
}

/** For `catch`: turns an error with one of the statuses into undefined, and passes others on. */
export function ignoring(...statuses: number[]): (error: unknown) => undefined {
  return (error) => {
    if (!hasStatus(error, ...statuses)) throw error;
  };
}
