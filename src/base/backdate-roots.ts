import { X509Certificate } from "node:crypto";

const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
/** The two encodings of a date in DER (RFC 5280 section 4.1.2.5): tag and length, and the digits that are left out. */
const utcTime = { header: "\x17\x0d", skippedDigits: 2 };
const generalizedTime = { header: "\x18\x0f", skippedDigits: 0 };

/**
 * Overwrites the start of each root certificate (PEM) with 1970, which breaks its signature. The result still serves as
 * the `ca` option of TLS: OpenSSL checks the dates of a trust anchor, but not its own signature (decision 0233).
 */
export function backdateRoots(rootsPem: string): string {
  return rootsPem.replace(certificatePattern, (pem) => {
    const { raw, validFromDate } = new X509Certificate(pem);
    if (validFromDate.getTime() <= 0) return pem;
    const { header, skippedDigits } =
      validFromDate.getUTCFullYear() < 2050 ? utcTime : generalizedTime;
    const encode = (date: Date) =>
      `${header}${date.toISOString().replace(/\D/g, "").slice(skippedDigits, 14)}Z`;
    const der = raw.toString("latin1").replace(encode(validFromDate), encode(new Date(0)));
    return new X509Certificate(Buffer.from(der, "latin1")).toString();
  });
}
