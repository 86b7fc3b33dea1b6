import { createRootCa, parseRootCa, type RootCaPem } from "../../../src/ca/issuing/root-ca.ts";
import { buildCertificate, extension } from "../../../src/ca/x509/certificate.ts";
import { subjectDer } from "../../../src/ca/x509/certificate-fields.ts";
import { boolean, embed, oids, sequence } from "../../../src/ca/x509/der-writer.ts";

/** A root that is valid for 1,000 days from `fromMs`. Those of 0.8.0 begin an hour before they were created. */
export function datedRoot(fromMs: number): RootCaPem {
  const created = createRootCa(fromMs);
  const { certificate, privateKey } = parseRootCa(created);
  const name = embed(subjectDer(certificate));
  const certificatePem = buildCertificate({
    issuer: name,
    issuerKey: privateKey,
    subject: name,
    publicKey: certificate.publicKey,
    notBeforeMs: fromMs,
    notAfterMs: fromMs + 1000 * 86_400_000,
    extensions: [extension(oids.basicConstraints, true, sequence(boolean(true)))],
  });
  return { ...created, certificatePem };
}
