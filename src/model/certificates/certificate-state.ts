import type { Acme } from "../../gen/skep/Acme.ts";
import type { CertificateState } from "../../gen/skep/CertificateState.ts";
import type { Setback } from "../../gen/skep/Setback.ts";
import type { SiteCertificate } from "../../gen/skep/SiteCertificate.ts";
import type { SitePair } from "../../gen/skep/SitePair.ts";
import { timestampMs } from "../time.ts";
import { isKnownTo } from "./site-names.ts";

type Verdict = Pick<CertificateState, "note" | "isProblem">;

const fine: Verdict = { note: "", isProblem: false };
/** The first checks of a new name fail while its proxies start. */
const firstOrderGraceMs = 60_000;
const renewalGraceMsMax = 3_600_000;

/** What nothing renews is a problem for this long before it expires. */
export const expiryWarningMs = 14 * 86_400_000;

/**
 * Pure: what users see of the certificate of a routed host. `acme` is the cluster's setting. The note says what is going
 * on, without naming the host.
 */
export function certificateState(
  certificate: SiteCertificate | undefined,
  acme: Acme | null | undefined,
  nowMs: number,
): CertificateState {
  const served = certificate?.served;
  if (!certificate || !served) {
    return { issuer: "ISSUER_NONE", issuerName: "", expiresAt: null, ...fine };
  }
  const verdict =
    certificate.wanted === "ISSUER_SECRET"
      ? judgeOwn(served, nowMs)
      : certificate.wanted === "ISSUER_ACME" && acme
        ? judgeOrdered(certificate, served, acme, nowMs)
        : judgeUnordered(certificate, served, acme, nowMs);
  return {
    issuer: served.issuer,
    issuerName: issuerName(served),
    expiresAt: served.expiresAt,
    ...verdict,
  };
}

/** The time from the start of a certificate to its end. */
export function lifetimeMs({ validFrom, expiresAt }: SitePair): number {
  return timestampMs(expiresAt) - timestampMs(validFrom);
}

/** For messages: "2027-03-01 14:30 UTC". */
export function minuteText(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace("T", " ")} UTC`;
}

function issuerName({ issuer, origin }: SitePair): string {
  if (issuer === "ISSUER_ACME") return new URL(origin).host;
  return issuer === "ISSUER_SECRET" ? origin : "";
}

function judgeOwn(served: SitePair, nowMs: number): Verdict {
  if (timestampMs(served.expiresAt) - nowMs > expiryWarningMs) return fine;
  const remedy = `give it a new one with "skep secret update ${served.origin} FILE"`;
  return {
    note: `the certificate in secret ${served.origin} ${expiry(served, nowMs)}: ${remedy}`,
    isProblem: true,
  };
}

function judgeOrdered(
  { acme: progress }: SiteCertificate,
  served: SitePair,
  acme: Acme,
  nowMs: number,
): Verdict {
  const directory = acme.spec?.directory ?? "";
  const isRenewal = served.issuer === "ISSUER_ACME" && served.origin === directory;
  const renewAtMs = isRenewal ? timestampMs(progress?.renewAt) : 0;
  if (nowMs < renewAtMs) return fine;
  const own = progress?.directory === directory ? progress.setback : null;
  const setback = acme.setback ?? own;
  const hasExpired = nowMs >= timestampMs(served.expiresAt);
  if (setback === null) {
    const note = `a certificate is being ordered from ${new URL(directory).host}`;
    return { note, isProblem: hasExpired };
  }
  const graceMs = isRenewal
    ? Math.min(renewalGraceMsMax, lifetimeMs(served) / 20)
    : firstOrderGraceMs;
  const sinceMs = Math.max(renewAtMs, timestampMs((own ?? setback).since));
  const what = isRenewal
    ? `the certificate ${expiry(served, nowMs)}, and its renewal fails`
    : "the order of a certificate fails";
  return {
    note: `${what}: ${setbackText(setback, nowMs)}`,
    isProblem: hasExpired || nowMs - sinceMs >= graceMs,
  };
}

function judgeUnordered(
  { id, acme: progress }: SiteCertificate,
  served: SitePair,
  acme: Acme | null | undefined,
  nowMs: number,
): Verdict {
  const lacksHook = acme?.spec && isKnownTo(id, acme.spec);
  if (served.issuer === "ISSUER_ACME") {
    const ofName = lacksHook
      ? "a wildcard needs --dns-hook for its domain"
      : "the present authority does not sign such a name";
    const reason = acme ? ofName : "ACME is off";
    return {
      note: `the certificate ${expiry(served, nowMs)} and is not renewed, because ${reason}`,
      isProblem:
        nowMs >=
        Math.min(timestampMs(progress?.renewAt), timestampMs(served.expiresAt) - expiryWarningMs),
    };
  }
  if (!lacksHook) return fine;
  const note =
    'Skep cannot order a wildcard without a hook for its domain: run "skep swarm acme set --dns-hook SERVICE", or put your own into a secret with the label skep.certificate';
  return { note, isProblem: false };
}

function setbackText({ error, retryAt }: Setback, nowMs: number): string {
  const retryAtMs = timestampMs(retryAt);
  return retryAtMs - nowMs > 60_000 ? `${error} (next attempt at ${minuteText(retryAtMs)})` : error;
}

function expiry({ expiresAt }: SitePair, nowMs: number): string {
  const endMs = timestampMs(expiresAt);
  return `${nowMs >= endMs ? "expired" : "expires"} at ${minuteText(endMs)}`;
}
