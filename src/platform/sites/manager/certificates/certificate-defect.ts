import type { X509Certificate } from "node:crypto";
import { certificatesOf } from "../../../../ca/x509/trust.ts";
import type { CertificateDefect } from "../../../../gen/skep/CertificateDefect.ts";
import type { SiteCertificate } from "../../../../gen/skep/SiteCertificate.ts";
import type { SitePair } from "../../../../gen/skep/SitePair.ts";
import { coversHost } from "../../model/certificates/site-names.ts";
import type { CertificateInputs, CertificatePlan } from "./plan-certificate.ts";
import type { UserCertificate } from "./user-certificates.ts";

/** DER prefixes of the policy OIDs 2.23.140.1.1 and 2.23.140.1.2.x. Every publicly trusted certificate has one. */
const publicPolicies = ["060567810c0101", "060667810c0102"].map((hex) => Buffer.from(hex, "hex"));

/** Finds a defect in the user-supplied certificate secret that serves, or used to serve, a host. */
export function nextDefect(
  {
    host,
    current,
    userCertificates: eligibleForHost,
  }: Pick<CertificateInputs, "host" | "current" | "userCertificates">,
  { wanted, served }: CertificatePlan,
  allUserCertificates: readonly UserCertificate[],
): CertificateDefect | undefined {
  // `served` is "sign" if the cluster's CA has yet to issue the certificate. A pair's `origin` is its secret's name.
  if (served !== "sign" && wanted === "ISSUER_SECRET")
    return lacksIntermediate(served, current)
      ? { kind: "missing-intermediate", secret: served.origin }
      : undefined;
  // ACME takes over from the secret. A failed order is reported separately.
  if (wanted === "ISSUER_ACME" || (served !== "sign" && served.issuer === "ISSUER_ACME"))
    return undefined;
  // The host falls back to the cluster's CA. If a secret used to serve the host, find out why it no longer does.
  const previousSecret =
    current?.wanted === "ISSUER_SECRET" ? current.served?.origin : current?.defect?.secret;
  const certificate = allUserCertificates.find(({ pair }) => pair.origin === previousSecret);
  // The secret no longer has the certificate label, so the user withdrew it deliberately.
  if (certificate === undefined) return undefined;
  const secret = certificate.pair.origin;
  if (!coversHost(certificate.names, host)) return { kind: "missing-name", secret };
  // The host has moved to another stack, which is not a defect.
  if (!eligibleForHost.includes(certificate)) return undefined;
  return { kind: "not-yet-valid", secret };
}

/** Describes a defect for the user. Shared by request validation and the problem list. */
export function describeDefect({ kind, secret }: CertificateDefect): {
  cause: string;
  advice: string;
} {
  if (kind === "missing-intermediate")
    return {
      cause: `secret ${secret} lacks the intermediate certificate`,
      advice:
        "give the key with the full chain (fullchain.pem), or with the certificate of a private CA",
    };
  if (kind === "not-yet-valid")
    return {
      cause: `the certificate in secret ${secret} is not valid yet`,
      advice: "give the former certificate until the new one begins",
    };
  return {
    cause: `secret ${secret} no longer covers the name`,
    advice: "give a certificate with all names that are served",
  };
}

// A private root may sign a leaf directly, and only clients know their roots. So a missing issuer alone proves nothing.
function lacksIntermediate({ chain }: SitePair, current: SiteCertificate | undefined): boolean {
  const certificates = certificatesOf(chain);
  const [leaf] = certificates;
  if (leaf === undefined || issuerIn(certificates, leaf)) return false;
  // Public roots must not sign leaves (Baseline Requirements, section 6.1.7).
  if (publicPolicies.some((policy) => leaf.raw.includes(policy))) return true;
  // For a private CA, the only evidence is the chain that was served before.
  const previousChain =
    current?.served?.issuer === "ISSUER_SECRET" ? certificatesOf(current.served.chain) : [];
  const [previousLeaf] = previousChain;
  if (previousLeaf === undefined) return false;
  // A known defect persists for as long as the issuer stays the same.
  if (current?.defect?.kind === "missing-intermediate") return leaf.issuer === previousLeaf.issuer;
  const previousIssuer = issuerIn(previousChain, previousLeaf);
  const hadIntermediate =
    previousIssuer !== undefined && previousIssuer.subject !== previousIssuer.issuer;
  if (!hadIntermediate) return false;
  const isNowSignedByRoot = leaf.issuer === previousIssuer.issuer;
  return !isNowSignedByRoot;
}

/** A self-signed certificate is its own issuer. */
function issuerIn(
  chain: readonly X509Certificate[],
  { issuer }: X509Certificate,
): X509Certificate | undefined {
  return chain.find(({ subject }) => subject === issuer);
}
