import { backdateMs } from "../../../../ca/issuing/root-ca.ts";
import type { AcmeSpec } from "../../../../gen/skep/AcmeSpec.ts";
import type { SiteCertificate } from "../../../../gen/skep/SiteCertificate.ts";
import type { SitePair } from "../../../../gen/skep/SitePair.ts";
import { timestampMs } from "../../../../model/time.ts";
import { lifetimeMs } from "../../model/certificates/certificate-state.ts";
import { isOrderable } from "../../model/certificates/site-names.ts";
import type { UserCertificate } from "./user-certificates.ts";

/** The inputs for choosing a routed host's certificate. */
export interface CertificateInputs {
  readonly host: string;
  readonly current: SiteCertificate | undefined;
  /** The user-supplied certificates that are eligible for this host. */
  readonly userCertificates: readonly UserCertificate[];
  readonly acme: AcmeSpec | undefined;
  /** The fingerprint of the cluster's site CA, or "" if it does not exist yet. */
  readonly caFingerprint: string;
}

export interface CertificatePlan {
  /** The desired issuer. */
  readonly wanted: SiteCertificate["wanted"];
  /** The certificate to serve now, or "sign" to have the cluster's site CA issue a new one. */
  readonly served: SitePair | "sign";
  /** When to plan again because a certificate becomes valid or expires. */
  readonly wakeAtMs: number | undefined;
}

const dayMs = 86_400_000;

/**
 * Chooses the desired issuer for a routed host and the certificate to serve now. A user-supplied certificate takes
 * precedence over ACME. The cluster's site CA is the fallback, including while an ACME order is pending.
 */
export function planCertificate(inputs: CertificateInputs, nowMs: number): CertificatePlan {
  const { wanted, served } = choose(inputs, nowMs);
  const times = [
    ...inputs.userCertificates.flatMap(({ pair }) => [
      timestampMs(pair.validFrom),
      timestampMs(pair.expiresAt),
    ]),
    ...(served === "sign" ? [] : [endOfUseMs(served)]),
  ].filter((ms) => ms > nowMs);
  return { wanted, served, wakeAtMs: times.length === 0 ? undefined : Math.min(...times) };
}

/**
 * How long to retain the certificate object of a host that no longer has a route. If the route comes back, reusing the
 * object preserves the backoff and saves one of the few certificates that the CA's rate limit allows.
 */
export function certificateRetainedUntilMs({ acme, meta }: SiteCertificate): number {
  const backoff = acme?.setback;
  const hasAttempted = acme?.order || (backoff?.failures ?? 0) > 0;
  const lastAttemptMs = Math.max(timestampMs(meta?.updatedAt), timestampMs(backoff?.retryAt));
  return Math.max(timestampMs(acme?.issued?.expiresAt), hasAttempted ? lastAttemptMs + dayMs : 0);
}

function choose(inputs: CertificateInputs, nowMs: number): Omit<CertificatePlan, "wakeAtMs"> {
  const { host, current, acme, caFingerprint } = inputs;
  const isUsable = (pair: SitePair | null | undefined): pair is SitePair =>
    Boolean(pair && nowMs < endOfUseMs(pair));
  const usesAcme = acme !== undefined && isOrderable(host, acme);
  const userPair = bestUserCertificate(inputs, nowMs);
  // An expired user certificate is only replaced by one that browsers also trust, that is, by ACME.
  if (userPair !== undefined && (isUsable(userPair) || !usesAcme)) {
    return { wanted: "ISSUER_SECRET", served: userPair };
  }
  const wanted = usesAcme ? "ISSUER_ACME" : "ISSUER_CLUSTER";
  const [issued, served] = [current?.acme?.issued, current?.served];
  if (isUsable(issued)) return { wanted, served: issued };
  if (!served) return { wanted, served: "sign" };
  // An outdated user or ACME certificate stays in place while its ACME replacement is ordered.
  if (served.issuer !== "ISSUER_CLUSTER") return { wanted, served: usesAcme ? served : "sign" };
  // A leader with a wrong clock may have signed a certificate that is not valid yet. The real notBefore is `backdateMs`
  // before `validFrom`, and half of that margin is accepted as clock skew.
  const hasBegun = timestampMs(served.validFrom) - backdateMs / 2 <= nowMs;
  const keepsCurrent = hasBegun && isUsable(served) && served.origin === caFingerprint;
  return { wanted, served: keepsCurrent ? served : "sign" };
}

/**
 * Among certificates whose validity has started, prefers unexpired, then an exact name match, then the latest expiry.
 */
function bestUserCertificate(
  { host, userCertificates }: CertificateInputs,
  nowMs: number,
): SitePair | undefined {
  const endMs = ({ pair }: UserCertificate) => timestampMs(pair.expiresAt);
  const rank = (certificate: UserCertificate) =>
    2 * Number(endMs(certificate) > nowMs) + Number(certificate.names.includes(host));
  return userCertificates
    .filter(({ pair }) => timestampMs(pair.validFrom) <= nowMs)
    .sort(
      (a, b) =>
        rank(b) - rank(a) || endMs(b) - endMs(a) || (a.pair.origin < b.pair.origin ? -1 : 1),
    )[0]?.pair;
}

/** When to stop serving a certificate. The cluster replaces its own with a third of their lifetime left. */
function endOfUseMs(pair: SitePair): number {
  const reserveMs = pair.issuer === "ISSUER_CLUSTER" ? lifetimeMs(pair) / 3 : 0;
  return timestampMs(pair.expiresAt) - reserveMs;
}
