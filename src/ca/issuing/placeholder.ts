import { generateKeyPairSync } from "node:crypto";
import { buildCertificate, extension } from "../x509/certificate.ts";
import { distinguishedName, oids, sequence } from "../x509/der-writer.ts";
import { pemOf } from "../x509/pem.ts";
import { backdateMs } from "./root-ca.ts";

const lifeMs = 3650 * 86_400_000;

/** Creates a self-signed certificate that is valid for no host. Its key follows it in the same PEM text. */
export function createPlaceholder(nowMs: number): string {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const name = distinguishedName([oids.commonName, "no site"]);
  const certificate = buildCertificate({
    issuer: name,
    issuerKey: privateKey,
    subject: name,
    publicKey,
    notBeforeMs: nowMs - backdateMs,
    notAfterMs: nowMs + lifeMs,
    extensions: [extension(oids.basicConstraints, true, sequence())], // not a CA
  });
  return certificate + pemOf(privateKey);
}
