import { createPrivateKey, type KeyObject, type X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { errorMessage } from "../../../../base/errors.ts";
import { validityOf } from "../../../../ca/x509/certificate.ts";
import { certificatesOf } from "../../../../ca/x509/trust.ts";
import type { SitePair } from "../../../../gen/skep/SitePair.ts";
import { invalid } from "../../../../model/common-checks.ts";
import { toTimestamp } from "../../../../model/time.ts";

/** A certificate with its key, and the names for which it is valid. */
export interface ParsedPair extends Omit<SitePair, "issuer" | "origin"> {
  readonly names: readonly string[];
}

const textCharsMax = 64 * 1024;
/** HAProxy takes a certificate through its socket only if it fits into one buffer of 16 KiB. */
const pairBytesMax = 15_000;
const allowedCurves = ["prime256v1", "secp384r1", "secp521r1"];
const rsaBits = { min: 2048, max: 8192 };
const serverAuth = "1.3.6.1.5.5.7.3.1";

/**
 * Reads a chain and its key from one PEM text, in any order, and checks that a proxy can serve them. Throws
 * INVALID_ARGUMENT, whose message begins with `subject` and never quotes the text.
 */
export function readPair(subject: string, text: string): ParsedPair {
  if (text.length > textCharsMax) {
    throw invalid(subject, "it is too large for a certificate: give only one chain and its key");
  }
  const certificates = readCertificates(subject, text);
  const privateKey = readKey(subject, text);
  const leaf = certificates.find((certificate) => certificate.checkPrivateKey(privateKey));
  if (leaf === undefined) {
    throw invalid(
      subject,
      "the certificate does not fit its key: give the private key for which it was issued",
    );
  }
  const names = dnsNamesOf(leaf);
  if (names.length === 0) {
    throw invalid(
      subject,
      "the certificate has no DNS name as subjectAltName, so browsers accept it for no host: get one that has",
    );
  }
  if (leaf.keyUsage !== undefined && !leaf.keyUsage.includes(serverAuth)) {
    throw invalid(subject, "the certificate is not for servers: get one with the usage serverAuth");
  }
  const chain = [leaf, ...certificates.filter((certificate) => certificate !== leaf)]
    .map(String)
    .join("");
  const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  checkServable(subject, chain, key);
  const { fromMs, untilMs } = validityOf(leaf);
  return { chain, key, names, validFrom: toTimestamp(fromMs), expiresAt: toTimestamp(untilMs) };
}

function readCertificates(subject: string, text: string): X509Certificate[] {
  let certificates: X509Certificate[];
  try {
    certificates = certificatesOf(text);
  } catch (cause) {
    throw invalid(subject, `a certificate in it cannot be read (${errorMessage(cause)})`, cause);
  }
  if (certificates.length > 0) return certificates;
  throw invalid(subject, "it has no certificate: give the chain and the key together, as PEM");
}

function readKey(subject: string, text: string): KeyObject {
  if (/BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/.test(text)) {
    throw invalid(subject, 'its key has a passphrase: remove that with "openssl pkey -in KEY"');
  }
  const [block, ...more] =
    text.match(/-----BEGIN ((?:RSA |EC )?PRIVATE KEY)-----[^-]*-----END \1-----/g) ?? [];
  if (block === undefined || more.length > 0) {
    const found = block === undefined ? "no private key" : "several private keys";
    throw invalid(subject, `it has ${found}: give one chain and its key together, as PEM`);
  }
  let key: KeyObject;
  try {
    key = createPrivateKey(block);
  } catch (cause) {
    throw invalid(subject, "its private key is damaged: copy it again", cause);
  }
  const { namedCurve = "", modulusLength = 0 } = key.asymmetricKeyDetails ?? {};
  const isRsa = key.asymmetricKeyType === "rsa";
  if (isRsa && modulusLength >= rsaBits.min && modulusLength <= rsaBits.max) return key;
  if (allowedCurves.includes(namedCurve)) return key;
  throw invalid(
    subject,
    `browsers do not accept its key: use RSA of ${rsaBits.min} to ${rsaBits.max} bits, P-256 or P-384`,
  );
}

function dnsNamesOf({ subjectAltName = "" }: X509Certificate): string[] {
  return subjectAltName
    .split(", ")
    .flatMap((entry) => /^DNS:([\w*.-]+)$/.exec(entry)?.[1]?.toLowerCase() ?? []);
}

// Debian's OpenSSL, and therefore its HAProxy, requires security level 2 for every certificate in a chain.
function checkServable(subject: string, cert: string, key: string): void {
  if (cert.length + key.length >= pairBytesMax) {
    throw invalid(
      subject,
      `its chain and key have more than ${pairBytesMax} bytes: leave out the root and unrelated certificates`,
    );
  }
  try {
    createSecureContext({ cert, key, ciphers: "DEFAULT:@SECLEVEL=2", ca: [] });
  } catch (cause) {
    const remedy = `OpenSSL refuses to serve it (${errorMessage(cause)}): get a new certificate`;
    throw invalid(subject, remedy, cause);
  }
}
