import type { Acme } from "../../../../../gen/skep/Acme.ts";
import type { AcmeProgress } from "../../../../../gen/skep/AcmeProgress.ts";
import type { SiteCertificate } from "../../../../../gen/skep/SiteCertificate.ts";
import { timestampMs } from "../../../../../model/time.ts";
import { dnsSpecFor } from "../../../model/certificates/site-names.ts";
import { challengeNameOf } from "../dns/dns-proof.ts";
import { acmeRetryAtMs } from "./backoff.ts";

/**
 * A unit of ACME work: register the account, order a certificate, fetch renewal info ("ask"), or remove a TXT record.
 */
export interface AcmeJob {
  readonly kind: "account" | "order" | "ask" | "clean";
  /** "" for the account. */
  readonly host: string;
  /** The earliest time at which to run the job. */
  readonly atMs: number;
  /** The name of the TXT record, if the job runs the user's DNS hook. */
  readonly record?: string;
}

/** The concurrency limit. Jobs that run the DNS hook are counted separately, so a hung hook cannot block the others. */
const jobsMax = 4;

/**
 * Whether a job may start now. Two jobs never use the same TXT record at once, as many hooks overwrite all its values.
 */
export function mayStart({ record }: AcmeJob, running: readonly AcmeJob[]): boolean {
  const samePool = running.filter((other) => Boolean(other.record) === Boolean(record));
  if (samePool.length >= jobsMax) return false;
  return !record || samePool.every((other) => other.record !== record);
}

/**
 * Plans the next job for each host. Only plans registration while the account is unregistered or in backoff
 * (`setback`).
 */
export function planJobs(
  acme: Acme,
  certificates: Iterable<SiteCertificate>,
  nowMs: number,
): AcmeJob[] {
  if (acme.accountUrl === "" || acme.setback !== null) {
    return [{ kind: "account", host: "", atMs: acmeRetryAtMs(acme.setback, nowMs) }];
  }
  return [...certificates]
    .filter((certificate) => certificate.wanted === "ISSUER_ACME" || certificate.acme?.record)
    .map((certificate) => nextHostJob(acme, certificate, nowMs));
}

function nextHostJob({ spec }: Acme, certificate: SiteCertificate, nowMs: number): AcmeJob {
  const directory = spec?.directory ?? "";
  const { issued, renewAt, askAt, order, setback } = progressAt(directory, certificate);
  const { id: host, wanted: desiredIssuer } = certificate;
  const immediately = 0;
  const record = challengeNameOf(host);
  const usesDns = desiredIssuer === "ISSUER_ACME" && spec && dnsSpecFor(host, spec);
  const needsTxtRecord = usesDns && order;
  if (certificate.acme?.record && !needsTxtRecord)
    return { kind: "clean", host, atMs: immediately, record };

  const hasCertificate = issued?.origin === directory;
  const orderDueMs = hasCertificate && order === null ? timestampMs(renewAt) : immediately;
  const isRenewalInfoDueFirst = hasCertificate && askAt !== null && timestampMs(askAt) < orderDueMs;
  if (isRenewalInfoDueFirst) return { kind: "ask", host, atMs: timestampMs(askAt) };

  const atMs = Math.max(orderDueMs, acmeRetryAtMs(setback, nowMs));
  return { kind: "order", host, atMs, ...(usesDns && { record }) };
}

/** Returns a host's progress with this CA. Orders and failures from a different CA are dropped. */
export function progressAt(directory: string, { acme }: SiteCertificate): AcmeProgress {
  if (acme?.directory === directory) return acme;
  const { issued = null, renewAt = null, askAt = null, record } = acme ?? {};
  return {
    directory,
    issued,
    renewAt,
    askAt,
    order: null,
    setback: null,
    ...(record && { record }),
  };
}
