import type { Acme } from "../../../gen/skep/Acme.ts";
import type { AcmeProgress } from "../../../gen/skep/AcmeProgress.ts";
import type { SiteCertificate } from "../../../gen/skep/SiteCertificate.ts";
import { timestampMs } from "../../../model/time.ts";

/** Something to do at the authority: confirm the account, order a certificate, or ask when to renew one. */
export interface AcmeJob {
  readonly kind: "account" | "order" | "ask";
  /** "" for the account. */
  readonly host: string;
  /** It is not due before this time. */
  readonly atMs: number;
}

/** Pure: the next job of each host. While the authority has not confirmed the account, that is the only one. */
export function planJobs(acme: Acme, certificates: Iterable<SiteCertificate>): AcmeJob[] {
  if (acme.accountUrl === "" || acme.setback !== null) {
    return [{ kind: "account", host: "", atMs: timestampMs(acme.setback?.retryAt) }];
  }
  const directory = acme.spec?.directory ?? "";
  return [...certificates]
    .filter(({ wanted }) => wanted === "ISSUER_ACME")
    .map((certificate) => {
      const { issued, renewAt, askAt, order, setback } = progressAt(directory, certificate);
      const hasOne = issued?.origin === directory;
      const dueMs = hasOne && order === null ? timestampMs(renewAt) : 0;
      const orderAtMs = Math.max(dueMs, timestampMs(setback?.retryAt));
      return hasOne && askAt !== null && timestampMs(askAt) < dueMs
        ? { kind: "ask", host: certificate.id, atMs: timestampMs(askAt) }
        : { kind: "order", host: certificate.id, atMs: orderAtMs };
    });
}

/** Pure: the progress of a host at this authority. Orders and failures at another one do not count. */
export function progressAt(directory: string, { acme }: SiteCertificate): AcmeProgress {
  if (acme?.directory === directory) return acme;
  const { issued = null, renewAt = null, askAt = null } = acme ?? {};
  return { directory, issued, renewAt, askAt, order: null, setback: null };
}
