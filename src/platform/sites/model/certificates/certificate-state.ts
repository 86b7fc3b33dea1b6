import type { Acme } from "../../../../gen/skep/Acme.ts";
import type { CertificateState } from "../../../../gen/skep/CertificateState.ts";
import type { Setback } from "../../../../gen/skep/Setback.ts";
import type { SiteCertificate } from "../../../../gen/skep/SiteCertificate.ts";
import type { SitePair } from "../../../../gen/skep/SitePair.ts";
import { timestampMs } from "../../../../model/time.ts";
import { isSignableBy } from "./site-names.ts";

type Verdict = Pick<CertificateState, "note" | "isProblem">;

const noProblem: Verdict = { note: "", isProblem: false };
/** A grace period, because the first checks of a new host name fail while its proxies start. */
const firstOrderGraceMs = 60_000;
const renewalGraceMsMax = 3_600_000;

/** A certificate without automatic renewal is reported as a problem this long before it expires. */
export const expiryWarningMs = 14 * 86_400_000;

/**
 * The user-facing status of a routed host's certificate. `acme` is the cluster's ACME configuration. The note does not
 * repeat the host name.
 */
export function certificateState(
  certificate: SiteCertificate | undefined,
  acme: Acme | null | undefined,
  nowMs: number,
): CertificateState {
  const served = certificate?.served;
  if (!certificate || !served) {
    return { issuer: "ISSUER_NONE", issuerName: "", expiresAt: null, ...noProblem };
  }
  let verdict: Verdict;
  if (certificate.wanted === "ISSUER_SECRET") {
    verdict = evaluateUserProvided(served, nowMs);
  } else if (certificate.wanted === "ISSUER_ACME" && acme) {
    verdict = evaluateWithAcme(certificate, served, acme, nowMs);
  } else {
    verdict = evaluateWithoutAcme(certificate, served, acme, nowMs);
  }
  return {
    issuer: served.issuer,
    issuerName: issuerName(served),
    expiresAt: served.expiresAt,
    ...verdict,
  };
}

/** The length of a certificate's validity period. */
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

function evaluateUserProvided(served: SitePair, nowMs: number): Verdict {
  if (timestampMs(served.expiresAt) - nowMs > expiryWarningMs) return noProblem;
  const remedy = `give it a new one with "skep secret update ${served.origin} FILE"`;
  return {
    note: `the certificate in secret ${served.origin} ${expiryText(served, nowMs)}: ${remedy}`,
    isProblem: true,
  };
}

function evaluateWithAcme(
  { acme: progress }: SiteCertificate,
  served: SitePair,
  acme: Acme,
  nowMs: number,
): Verdict {
  const directory = acme.spec?.directory ?? "";
  const isRenewal = served.issuer === "ISSUER_ACME" && served.origin === directory;
  const renewAtMs = isRenewal ? timestampMs(progress?.renewAt) : 0;
  if (nowMs < renewAtMs) return noProblem;
  // A `setback` is the backoff state after failed orders, either for this host or for ACME as a whole.
  const hostBackoff = progress?.directory === directory ? progress.setback : null;
  const backoff = acme.setback ?? hostBackoff;
  const hasExpired = nowMs >= timestampMs(served.expiresAt);
  if (backoff === null) {
    const note = `a certificate is being ordered from ${new URL(directory).host}`;
    return { note, isProblem: hasExpired };
  }
  const graceMs = isRenewal
    ? Math.min(renewalGraceMsMax, lifetimeMs(served) / 20)
    : firstOrderGraceMs;
  const failingSinceMs = Math.max(renewAtMs, timestampMs((hostBackoff ?? backoff).since));
  const summary = isRenewal
    ? `the certificate ${expiryText(served, nowMs)}, and its renewal fails`
    : "the order of a certificate fails";
  return {
    note: `${summary}: ${backoffText(backoff, nowMs)}`,
    isProblem: hasExpired || nowMs - failingSinceMs >= graceMs,
  };
}

function evaluateWithoutAcme(
  { id: host, acme: progress }: SiteCertificate,
  served: SitePair,
  acme: Acme | null | undefined,
  nowMs: number,
): Verdict {
  // If the CA would sign the name and yet it is not ordered, the name is a wildcard without a DNS hook.
  const lacksHook = acme?.spec && isSignableBy(host, acme.spec);
  if (served.issuer === "ISSUER_ACME") {
    const nameReason = lacksHook
      ? "a wildcard needs --dns-hook for its domain"
      : "the present authority does not sign such a name";
    const reason = acme ? nameReason : "ACME is off";
    const warnAtMs = timestampMs(served.expiresAt) - expiryWarningMs;
    return {
      note: `the certificate ${expiryText(served, nowMs)} and is not renewed, because ${reason}`,
      isProblem: nowMs >= Math.min(timestampMs(progress?.renewAt), warnAtMs),
    };
  }
  if (!lacksHook) return noProblem;
  const note =
    'Skep cannot order a wildcard without a hook for its domain: run "skep swarm acme set --dns-hook SERVICE", or put your own into a secret with the label skep.certificate';
  return { note, isProblem: false };
}

function backoffText({ error, retryAt }: Setback, nowMs: number): string {
  const retryAtMs = timestampMs(retryAt);
  return retryAtMs - nowMs > 60_000 ? `${error} (next attempt at ${minuteText(retryAtMs)})` : error;
}

function expiryText({ expiresAt }: SitePair, nowMs: number): string {
  const endMs = timestampMs(expiresAt);
  return `${nowMs >= endMs ? "expired" : "expires"} at ${minuteText(endMs)}`;
}
