import {
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  type X509Certificate,
} from "node:crypto";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { buildCertificate, extension, readCertificate, signatureOf } from "../x509/certificate.ts";
import { keyIdentifier } from "../x509/certificate-fields.ts";
import {
  bitString,
  boolean,
  distinguishedName,
  octetString,
  oids,
  sequence,
} from "../x509/der-writer.ts";
import { pemOf } from "../x509/pem.ts";

const yearMs = 365.25 * 24 * 3_600_000;
const rootLifeMs = 20 * yearMs;
/** This date has passed, so a clock that shows an earlier one must not shorten the life of a root. */
const pastMs = Date.UTC(2026, 0);
/** Certificates are valid from an hour before they are issued, so that nodes with a slow clock accept them. */
export const backdateMs = 3_600_000;

/** A root certificate and its key (PKCS#8), both as PEM. */
export interface RootCaPem {
  readonly certificatePem: string;
  readonly privateKeyPem: string;
}

/** A parsed root certificate and its key. */
export interface RootCa {
  readonly certificate: X509Certificate;
  readonly privateKey: KeyObject;
}

/** Creates a self-signed P-256 root. It is valid for 20 years, and since 1970, because the clock may be ahead. */
export function createRootCa(nowMs: number, commonName = "swarm-ca"): RootCaPem {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const name = distinguishedName([oids.commonName, commonName]);
  const certificatePem = buildCertificate({
    issuer: name,
    issuerKey: privateKey,
    subject: name,
    publicKey,
    notBeforeMs: 0,
    notAfterMs: Math.max(nowMs, pastMs) + rootLifeMs,
    extensions: [
      extension(oids.basicConstraints, true, sequence(boolean(true))),
      extension(oids.keyUsage, true, bitString(Buffer.from([0x06]), 1)), // keyCertSign, cRLSign
      extension(oids.subjectKeyIdentifier, false, octetString(keyIdentifier(publicKey))),
    ],
  });
  return { certificatePem, privateKeyPem: pemOf(privateKey) };
}

/**
 * Parses a root. Throws DATA_LOSS when it is damaged, INVALID_ARGUMENT when it is not a CA or its key does not match.
 */
export function parseRootCa(pem: RootCaPem): RootCa {
  const certificate = readCertificate(pem.certificatePem, "the root certificate");
  let privateKey: KeyObject;
  try {
    privateKey = createPrivateKey(pem.privateKeyPem);
  } catch (error) {
    throw new ClusterError("DATA_LOSS", "the root's key is not a private key", { cause: error });
  }
  if (!certificate.ca) {
    throw invalidArgument("the root certificate is not for a certificate authority");
  }
  if (!certificate.checkPrivateKey(privateKey)) {
    throw invalidArgument("the root's key does not match its certificate");
  }
  signatureOf(privateKey); // throws for a key that cannot be used
  return { certificate, privateKey };
}
