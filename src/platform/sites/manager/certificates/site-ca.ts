import { createHash, generateKeyPairSync } from "node:crypto";
import { backdateMs, createRootCa, parseRootCa } from "../../../../ca/issuing/root-ca.ts";
import { buildCertificate, extension } from "../../../../ca/x509/certificate.ts";
import { authorityKeyIdentifier, subjectDer } from "../../../../ca/x509/certificate-fields.ts";
import {
  type Asn1,
  bitString,
  distinguishedName,
  embed,
  implicit,
  oid,
  oids,
  sequence,
} from "../../../../ca/x509/der-writer.ts";
import type { SiteCa } from "../../../../gen/skep/SiteCa.ts";
import type { SitePair } from "../../../../gen/skep/SitePair.ts";
import { required } from "../../../../manager/common/resolve.ts";
import { toTimestamp } from "../../../../model/time.ts";
import type { Transaction } from "../../../../store/store-view.ts";

const lifetimeMs = 90 * 86_400_000;
/** The X.509 limit. Longer host names get no common name, which is fine because clients check subjectAltName. */
const commonNameMax = 64;

/** Returns the site CA, which signs the fallback certificates of routed hosts. Creates it if it does not exist. */
export function ensureSiteCa(tx: Transaction, nowMs: number): SiteCa {
  return tx.cluster()?.siteCa ?? replaceSiteCa(tx, nowMs);
}

/** Replaces the site CA. The certificate reconciler then reissues the certificates that the old CA signed. */
export function replaceSiteCa(tx: Transaction, nowMs: number): SiteCa {
  const cluster = required(tx.cluster() ?? null, "the cluster");
  // Users may trust the roots of several clusters, and trust stores tell roots apart by their names.
  const root = createRootCa(nowMs, `Skep sites ${cluster.id.slice(0, 12)} ${nowMs.toFixed(0)}`);
  const siteCa = { certificate: root.certificatePem, key: root.privateKeyPem };
  tx.update("cluster", { ...cluster, siteCa });
  return siteCa;
}

/** Identifies the CA. Stored as the `origin` of the certificates that it signs. */
export function fingerprintOf({ certificate }: SiteCa): string {
  return createHash("sha256").update(certificate).digest("hex").slice(0, 16);
}

/** Creates a key for the host, and signs its certificate. */
export function signForSite(ca: SiteCa, host: string, nowMs: number): SitePair {
  const root = parseRootCa({ certificatePem: ca.certificate, privateKeyPem: ca.key });
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const commonName = host.length <= commonNameMax ? [[oids.commonName, host] as const] : [];
  const rootKeyId = implicit(0, authorityKeyIdentifier(root.certificate));
  const chain = buildCertificate({
    issuer: embed(subjectDer(root.certificate)),
    issuerKey: root.privateKey,
    subject: distinguishedName([oids.organization, "Skep site"], ...commonName),
    publicKey,
    notBeforeMs: nowMs - backdateMs,
    notAfterMs: nowMs + lifetimeMs,
    extensions: [
      extension(oids.basicConstraints, true, sequence()), // not a CA
      extension(oids.keyUsage, true, bitString(Buffer.from([0x80]), 7)), // digitalSignature
      extension(oids.extendedKeyUsage, false, sequence(oid(oids.serverAuth))),
      extension(oids.authorityKeyIdentifier, false, sequence(rootKeyId)),
      extension(oids.subjectAltName, false, alternativeName(host)),
    ],
  });
  return {
    chain,
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    issuer: "ISSUER_CLUSTER",
    origin: fingerprintOf(ca),
    validFrom: toTimestamp(nowMs),
    expiresAt: toTimestamp(nowMs + lifetimeMs),
  };
}

/** The value of the extension subjectAltName for one host. */
export function alternativeName(host: string): Asn1 {
  return sequence(implicit(2, Buffer.from(host))); // Tag 2 is dNSName.
}
