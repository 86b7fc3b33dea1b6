import {
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
} from "node:crypto";
import type { AccountBinding } from "../../../../../gen/skep/AccountBinding.ts";

/** Generates a P-256 private key as PEM, for an ACME account or a certificate. */
export function createKey(): string {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return privateKey.export({ type: "pkcs8", format: "pem" }).toString();
}

/** The key with which an account signs its requests. */
export class AccountKey {
  readonly #key: KeyObject;
  /** The public key. Its members are in the order that the thumbprint needs. */
  readonly #jwk: object;

  constructor(pem: string) {
    this.#key = createPrivateKey(pem);
    const { crv, kty, x, y } = createPublicKey(this.#key).export({ format: "jwk" });
    this.#jwk = { crv, kty, x, y };
  }

  /** RFC 7638 */
  get thumbprint(): string {
    return createHash("sha256").update(JSON.stringify(this.#jwk)).digest("base64url");
  }

  /** The field `externalAccountBinding` of a request to `url` (RFC 8555 §7.3.4). */
  bind({ keyId, key }: AccountBinding, url: string): object {
    const [header, payload] = [encode({ alg: "HS256", kid: keyId, url }), encode(this.#jwk)];
    const mac = createHmac("sha256", Buffer.from(key, "base64url")).update(`${header}.${payload}`);
    return { protected: header, payload, signature: mac.digest("base64url") };
  }

  /**
   * Builds a signed JWS request body (RFC 8555 §6.2). Embeds the public key if there is no account URL yet. Omit the
   * payload for a POST-as-GET.
   */
  sign(to: { url: string; nonce: string; accountUrl: string }, payload?: object): string {
    const { url, nonce, accountUrl } = to;
    const signer = accountUrl === "" ? { jwk: this.#jwk } : { kid: accountUrl };
    const header = encode({ alg: "ES256", url, nonce, ...signer });
    const content = payload === undefined ? "" : encode(payload);
    const signature = sign("sha256", Buffer.from(`${header}.${content}`), {
      key: this.#key,
      dsaEncoding: "ieee-p1363",
    });
    return JSON.stringify({
      protected: header,
      payload: content,
      signature: signature.toString("base64url"),
    });
  }
}

function encode(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString("base64url");
}
