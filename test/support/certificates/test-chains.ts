import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { buildCertificate, extension } from "../../../src/ca/x509/certificate.ts";
import {
  type Asn1,
  boolean,
  distinguishedName,
  implicit,
  oid,
  oids,
  sequence,
} from "../../../src/ca/x509/der-writer.ts";
import { dayMs } from "./site-certificates.ts";

export interface TestCertificate {
  readonly name: string;
  readonly pem: string;
  readonly privateKey: KeyObject;
}

/** A root, or with `issuer` an intermediate. */
export function anAuthority(name: string, issuer?: TestCertificate): TestCertificate {
  return sign(name, issuer, Date.now() - dayMs, [
    extension(oids.basicConstraints, true, sequence(boolean(true))),
  ]);
}

export interface ChainOptions {
  /** Without it, the leaf is self-signed. */
  readonly issuer?: TestCertificate;
  /** What follows the leaf. */
  readonly chain?: readonly TestCertificate[];
  /** The leaf has the policy of a domain-validated public certificate. */
  readonly isPublic?: boolean;
  readonly fromMs?: number;
}

/** The content of a certificate's secret, which is valid for 90 days. */
export function aCertificateFile(
  names: readonly string[],
  { issuer, chain = [], isPublic, fromMs = Date.now() - dayMs }: ChainOptions,
): string {
  const leaf = sign("leaf", issuer, fromMs, [
    extension(
      oids.subjectAltName,
      false,
      sequence(...names.map((name) => implicit(2, Buffer.from(name)))),
    ),
    ...(isPublic ? [extension("2.5.29.32", false, sequence(sequence(oid("2.23.140.1.2.1"))))] : []),
  ]);
  return (
    [leaf, ...chain].map(({ pem }) => pem).join("") +
    leaf.privateKey.export({ type: "pkcs8", format: "pem" })
  );
}

function sign(
  name: string,
  issuer: TestCertificate | undefined,
  fromMs: number,
  extensions: Asn1[],
): TestCertificate {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const pem = buildCertificate({
    issuer: distinguishedName([oids.commonName, issuer?.name ?? name]),
    issuerKey: issuer?.privateKey ?? privateKey,
    subject: distinguishedName([oids.commonName, name]),
    publicKey,
    notBeforeMs: fromMs,
    notAfterMs: fromMs + 90 * dayMs,
    extensions,
  });
  return { name, pem, privateKey };
}
