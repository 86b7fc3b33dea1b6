import { Agent } from "node:https";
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
    dial: () => connect({ ...secure, host, port }),
    advice: (error) => {
      const code = errnoCode(error) ?? "";
      if (code === "EPROTO") return "Was it started with --tlsverify?";
      if (/ALERT|ECONNRESET|EPIPE/.test(code)) {
        if (secure.cert === undefined)
          return "It needs a client certificate: use --tlscert and --tlskey.";
        const problem = validityProblem(secure.cert, Date.now());
        return `The client certificate ${settings.cert} ${problem ?? "may not be from a CA that the daemon trusts"}.`;
      }
      if (!/CERT|SIGNATURE/.test(code)) return undefined;
      return `Its certificate must be valid for ${host} and signed by ${settings.ca ?? "a public CA"}.`;
    },
  };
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
