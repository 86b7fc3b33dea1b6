import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { createRootCa, parseRootCa } from "../../../src/ca/issuing/root-ca.ts";
import { buildCertificate, extension } from "../../../src/ca/x509/certificate.ts";
import { authorityKeyIdentifier, subjectDer } from "../../../src/ca/x509/certificate-fields.ts";
import {
  distinguishedName,
  embed,
  implicit,
  oid,
  oids,
  sequence,
} from "../../../src/ca/x509/der-writer.ts";
import type { SitePair } from "../../../src/gen/skep/SitePair.ts";
import { toTimestamp } from "../../../src/model/time.ts";

export const dayMs = 86_400_000;

export interface LeafOptions {
  /** DNS names and IPv4 addresses. */
  readonly names: readonly string[];
  readonly fromMs?: number;
  readonly untilMs?: number;
  /** The object identifier of its extended key usage. */
  readonly usage?: string;
}

/** A CA outside the cluster, which signs the certificates of sites and of test servers. */
export class OutsideCa {
  readonly #pem = createRootCa(Date.now() - dayMs, "outside");
  readonly root = this.#pem.certificatePem;

  /** The chain for this key, which ends with the root. It is valid from now for 90 days unless the options say so. */
  sign(publicKey: KeyObject, options: LeafOptions): string {
    const { names, fromMs = Date.now(), untilMs = fromMs + 90 * dayMs } = options;
    const { certificate, privateKey } = parseRootCa(this.#pem);
    const alternatives = names.map((name) =>
      /^[\d.]+$/.test(name)
        ? implicit(7, Buffer.from(name.split(".").map(Number)))
        : implicit(2, Buffer.from(name)),
    );
    const keyId = implicit(0, authorityKeyIdentifier(certificate));
    const leaf = buildCertificate({
      issuer: embed(subjectDer(certificate)),
      issuerKey: privateKey,
      subject: distinguishedName([oids.commonName, "leaf"]),
      publicKey,
      notBeforeMs: fromMs,
      notAfterMs: untilMs,
      extensions: [
        extension(oids.extendedKeyUsage, false, sequence(oid(options.usage ?? oids.serverAuth))),
        extension(oids.authorityKeyIdentifier, false, sequence(keyId)),
        ...(names.length > 0
          ? [extension(oids.subjectAltName, false, sequence(...alternatives))]
          : []),
      ],
    });
    return leaf + this.root;
  }

  /** A chain and its key, as PEM. */
  issue(
    options: LeafOptions,
    keys: Record<"publicKey" | "privateKey", KeyObject> = generateKeyPairSync("ec", {
      namedCurve: "P-256",
    }),
  ): { cert: string; key: string } {
    const key = keys.privateKey.export({ type: "pkcs8", format: "pem" }).toString();
    return { cert: this.sign(keys.publicKey, options), key };
  }
}

/** A pair without content, for decisions. Its times are in days. */
export function aPair(
  issuer: SitePair["issuer"],
  origin: string,
  [fromDay, untilDay]: readonly [number, number],
): SitePair {
  const [validFrom, expiresAt] = [toTimestamp(fromDay * dayMs), toTimestamp(untilDay * dayMs)];
  return { chain: "", key: "", issuer, origin, validFrom, expiresAt };
}
