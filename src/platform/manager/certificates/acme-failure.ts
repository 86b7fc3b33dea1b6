import { field } from "../../../base/json-field.ts";

/**
 * What a failure means for the next attempt:
 * - name: the name does not lead to the cluster, and the authority was not asked.
 * - authority: it is down or does not accept the account, so no name can get a certificate.
 * - passing: this order has met a fault that usually ends by itself.
 * - refusal: the authority has refused this name, and counts such failures.
 */
export type FailureKind = "name" | "authority" | "passing" | "refusal";

interface FailureDetails {
  /** The end of the problem's URN, such as "badNonce". */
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
    super(message.replace(/[\s\p{C}]+/gu, " ").slice(0, textCharsMax));
    this.name = "AcmeFailure";
    this.kind = kind;
    this.details = details;
  }
}

/** Pure: the failure that an error response of the authority at `host` stands for (RFC 8555 §6.7). */
export function failureOf(
  host: string,
  status: number,
  problem: unknown,
  retryAtMs: number | undefined,
): AcmeFailure {
  const type = textOf(problem, "type").replace(/^.*:/, "");
  const details = { type, status, retryAtMs };
  const said = problemText(problem) || `HTTP status ${status}`;
  if (status === 429 || (type === "rateLimited" && status < 500)) {
    return new AcmeFailure("refusal", `${host} limits this swarm's requests: ${said}`, details);
  }
  if (status > 500) return new AcmeFailure("authority", `${host} is down: ${said}`, details);
  if (type === "accountDoesNotExist" || type === "userActionRequired") {
    return new AcmeFailure("authority", `${host} refuses the account: ${said}`, details);
  }
  return status === 500 || type === "badNonce" || type === "orderNotReady"
    ? new AcmeFailure("passing", `${host} has failed: ${said}`, details)
    : new AcmeFailure("refusal", `${host} refuses: ${said}`, details);
}

/** Pure: the sentences of a problem document; "" for anything else. */
export function problemText(problem: unknown): string {
  const parts = listOf(problem, "subproblems").slice(0, subproblemsMax);
  const details = [problem, ...parts].map((one) => textOf(one, "detail")).filter(Boolean);
  return details.join("; ") || textOf(problem, "type");
}

/** A text in the authority's JSON; "" if there is none. */
export function textOf(json: unknown, name: string): string {
  const value = field(json, name);
  return typeof value === "string" ? value : "";
}

export function listOf(json: unknown, name: string): readonly unknown[] {
  const value = field(json, name);
  return Array.isArray(value) ? value : [];
}
