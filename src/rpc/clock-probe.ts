import type { X509Certificate } from "node:crypto";
import { connect } from "node:tls";
import { dialOptions } from "../base/dial-options.ts";
import { splitHostPort } from "../base/ip.ts";
import { tlsServerName } from "./credentials.ts";

/** The protocol (ALPN) in which a node tells anyone its time, as decimal milliseconds since 1970. */
export const clockProtocol = "skep-clock";

const timeoutMs = 5_000;

/** What a server has shown to `probeClock`. */
export interface ClockReading {
  /** The server has its key. The caller must check who has signed it. */
  readonly certificate: X509Certificate;
  /** Undefined for a node of the previous release. */
  readonly nowMs: number | undefined;
}

/**
 * Reads the certificate and the time of the node at "host:port", even if TLS would refuse the certificates of either
 * side. Resolves with undefined if nothing answers in time.
 */
export function probeClock(address: string, stop?: AbortSignal): Promise<ClockReading | undefined> {
  const signal = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(stop ? [stop] : [])]);
  if (signal.aborted) return Promise.resolve(undefined);
  const { promise, resolve } = Promise.withResolvers<ClockReading | undefined>();
  const socket = connect({
    ...dialOptions,
    ...splitHostPort(address, 0),
    ALPNProtocols: [clockProtocol, "h2"],
    servername: tlsServerName,
    rejectUnauthorized: false,
  });
  const giveUp = (): void => resolve(undefined);
  signal.addEventListener("abort", giveUp);
  socket.on("error", giveUp).once("close", giveUp);
  socket.once("secureConnect", () => {
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return giveUp();
    if (socket.alpnProtocol !== clockProtocol) return resolve({ certificate, nowMs: undefined });
    // The time fits in one TLS record.
    socket.once("data", (bytes: Buffer) => {
      const text = bytes.toString();
      resolve({ certificate, nowMs: /^\d{1,15}$/.test(text) ? Number(text) : undefined });
    });
  });
  return promise.finally(() => {
    signal.removeEventListener("abort", giveUp);
    socket.destroy();
  });
}
