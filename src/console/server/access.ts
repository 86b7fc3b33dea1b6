import { createHash, randomBytes } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";

/** Beyond this number, a new key replaces the oldest unused one. */
const keysMax = 16;

/**
 * Exchanges one-time login keys for the bearer token that requests need. The token is not a cookie, because browsers
 * send cookies to all ports of localhost. Digests are compared to prevent timing attacks.
 */
export class LoginKeys {
  readonly #token = newSecret();
  #unused: string[] = [];

  issue(): string {
    const key = newSecret();
    this.#unused = [...this.#unused, digest(key)].slice(-keysMax);
    return key;
  }

  /** Returns the token, or undefined if the key is unknown or was used before. */
  redeem(key: string): string | undefined {
    const index = this.#unused.indexOf(digest(key));
    if (index < 0) return undefined;
    this.#unused.splice(index, 1);
    return this.#token;
  }

  accepts(token: string): boolean {
    return digest(token) === digest(this.#token);
  }
}

/**
 * Returns an error message unless the request comes from the console's own page. The Host check prevents DNS rebinding.
 * It accepts any port, because `ssh -L` may listen on a different one.
 */
export function originProblem({ host = "", origin }: IncomingHttpHeaders): string | undefined {
  if (!/^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/.test(host)) {
    return "The console answers only at localhost. From another machine, forward its port with ssh -L.";
  }
  if (origin !== undefined && origin !== `http://${host}`) {
    return "The console accepts no requests from other sites.";
  }
  return undefined;
}

function newSecret(): string {
  return randomBytes(24).toString("base64url");
}

function digest(secret: string): string {
  return createHash("sha256").update(secret).digest("hex");
}
