import { X509Certificate } from "node:crypto";
import { Agent } from "node:https";
import { isIP } from "node:net";
import { type ConnectionOptions, connect } from "node:tls";
import { dialOptions } from "../../base/dial-options.ts";
import { ClusterError, errnoCode } from "../../base/errors.ts";
import { readAuthorities, readKeyPair, validityProblem } from "../../base/tls-files.ts";
import type { TlsSettings } from "./endpoint.ts";
import type { Transport } from "./transport.ts";

/** Connects by TLS. Throws INVALID_ARGUMENT if the files cannot be used. */
export function tlsTransport(host: string, port: number, settings: TlsSettings): Transport {
  const secure = { ...readTlsSettings(settings), ...dialOptions };
  return {
    options: { protocol: "https:", host, port, agent: new Agent({ ...secure, keepAlive: true }) },
    dial: () => connect({ ...secure, host, port, servername: isIP(host) ? "" : host }).setNoDelay(),
    advice: (error) => {
      const code = errnoCode(error) ?? "";
      if (code === "EPROTO") return "Was it started with --tlsverify?";
      const wasClientRejected = /ALERT|ECONNRESET|EPIPE/.test(code);
      if (wasClientRejected) {
        if (secure.cert === undefined)
          return "It needs a client certificate: use --tlscert and --tlskey.";
        const problem = validityProblem(secure.cert, Date.now());
        return problem === undefined
          ? `The client certificate ${settings.cert} may not be from a CA that the daemon trusts, or the daemon's clock is wrong.`
          : `The client certificate ${settings.cert} ${problem}. ${ownClockText()}`;
      }
      if (/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(code))
        return `${ownClockText()} If that is right, correct the clock of ${host}, and replace the daemon's certificate.`;
      if (!/CERT|SIGNATURE/.test(code)) return undefined;
      return `Its certificate must be valid for ${host} and signed by ${settings.ca ?? "a public CA"}.`;
    },
  };
}

function ownClockText(): string {
  return `This machine's clock shows ${new Date().toISOString().replace(/\.\d+/, "")}.`;
}

const warningMs = 14 * 86_400_000;

/** A warning if the client's certificate expires within two weeks. Throws INVALID_ARGUMENT. */
export function expiryWarning(settings: TlsSettings, nowMs: number): string | undefined {
  const { cert } = readTlsSettings(settings);
  if (cert === undefined) return undefined;
  const { validTo, subject } = new X509Certificate(cert);
  const leftMs = Date.parse(validTo) - nowMs;
  if (leftMs < 0 || leftMs > warningMs) return undefined;
  const name = /^CN=(.*)$/m.exec(subject)?.[1] ?? "NAME";
  return `your client certificate ${settings.cert} expires on ${validTo}; "skep access client-cert ${name} --out FOLDER" makes a new one on the host that has the API's CA`;
}

/** Reads and checks the files. Throws INVALID_ARGUMENT. */
export function readTlsSettings({
  ca,
  cert,
  key,
  verify,
}: TlsSettings): Pick<ConnectionOptions, "ca" | "key" | "rejectUnauthorized"> & { cert?: string } {
  if ((cert === undefined) !== (key === undefined)) {
    throw new ClusterError(
      "INVALID_ARGUMENT",
      `TLS needs a certificate and its key, but has only ${cert ?? key}; name both`,
    );
  }
  return {
    rejectUnauthorized: verify,
    ...(verify && ca !== undefined ? { ca: readAuthorities(ca) } : {}),
    ...(cert !== undefined && key !== undefined ? readKeyPair(cert, key) : {}),
  };
}
