import { field } from "../../../../base/json-field.ts";

/**
 * Classifies a failure, which determines how it is retried:
 * - name: the host name does not point to the cluster, so the CA was not contacted.
 * - authority: the CA is down or rejects the account, which affects every host name.
 * - passing: a transient error in this order.
 * - refusal: the CA rejected this host name, and counts that towards its rate limits.
 */
export type FailureKind = "name" | "authority" | "passing" | "refusal";

interface FailureDetails {
  /** The last segment of the ACME error URN, such as "badNonce". */
  readonly type?: string;
  readonly status?: number;
  /** From the header Retry-After. */
  readonly retryAtMs?: number | undefined;
  /** The order cannot yield a certificate any more. */
  readonly endsOrder?: boolean;
}

const textCharsMax = 600;
const subproblemsMax = 3;

/** Why an attempt has failed. The message is stored and shown to users. */
export class AcmeFailure extends Error {
  readonly kind: FailureKind;
  readonly details: FailureDetails;

  constructor(kind: FailureKind, message: string, details: FailureDetails = {}) {
    // The text may come from the CA, so collapse whitespace and control characters.
    super(message.replace(/[\s\p{C}]+/gu, " ").slice(0, textCharsMax));
    this.name = "AcmeFailure";
    this.kind = kind;
    this.details = details;
  }
}

/** Converts an error response from the CA at `host` into an AcmeFailure (RFC 8555 §6.7). */
export function acmeFailureFromResponse(
  host: string,
  status: number,
  problem: unknown,
  retryAtMs: number | undefined,
): AcmeFailure {
  const type = jsonStringField(problem, "type").replace(/^.*:/, "");
  const details = { type, status, retryAtMs };
  const detail = problemText(problem) || `HTTP status ${status}`;
  if (status === 429 || (type === "rateLimited" && status < 500)) {
    return new AcmeFailure("refusal", `${host} limits this swarm's requests: ${detail}`, details);
  }
  if (status > 500) return new AcmeFailure("authority", `${host} is down: ${detail}`, details);
  if (type === "accountDoesNotExist" || type === "userActionRequired") {
    return new AcmeFailure("authority", `${host} refuses the account: ${detail}`, details);
  }
  const isTransient = status === 500 || type === "badNonce" || type === "orderNotReady";
  if (isTransient) return new AcmeFailure("passing", `${host} has failed: ${detail}`, details);
  return new AcmeFailure("refusal", `${host} refuses: ${detail}`, details);
}

/** Joins the messages in an ACME problem document. Returns "" for any other value. */
export function problemText(problem: unknown): string {
  const parts = jsonArrayField(problem, "subproblems").slice(0, subproblemsMax);
  const details = [problem, ...parts]
    .map((entry) => jsonStringField(entry, "detail"))
    .filter(Boolean);
  return details.join("; ") || jsonStringField(problem, "type");
}

/** Reads a string field of a JSON response. Returns "" if it is missing. */
export function jsonStringField(json: unknown, name: string): string {
  const value = field(json, name);
  return typeof value === "string" ? value : "";
}

export function jsonArrayField(json: unknown, name: string): readonly unknown[] {
  const value = field(json, name);
  return Array.isArray(value) ? value : [];
}
