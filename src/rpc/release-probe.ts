import { connect, type TLSSocket } from "node:tls";
import { dialOptions } from "../base/dial-options.ts";
import { splitHostPort } from "../base/ip.ts";
import { previousVersion, skepVersion } from "../base/version.ts";
import { tlsServerName } from "./credentials.ts";
import { discoveryProtocol } from "./discovery/exchange-announcements.ts";
import type { RpcServer } from "./server/rpc-server.ts";

// A manager's release shows in the protocol that it selects in a TLS handshake (ALPN). So a node learns it before it
// sends anything, also without a certificate or a leader.

/** "unknown" if the handshake did not complete. */
export type ReleaseVerdict = "supported" | "outdated" | "unknown";

const grpcProtocol = "h2";

/** The previous release names no release, but is the first with discovery. Every release selects gRPC as a last resort. */
export const probeProtocols: readonly string[] = [
  protocolOf(skepVersion),
  protocolOf(previousVersion),
  discoveryProtocol,
  grpcProtocol,
];

export function serveReleaseProbes(server: Pick<RpcServer, "addSockets">): void {
  server.addSockets(protocolOf(skepVersion), "worker", (_nodeId, socket) => socket.end());
}

/** Probes the manager at "host:port" without a certificate, as a joining node must. Never rejects. */
export function probeReleaseAnonymously(
  address: string,
  signal: AbortSignal,
): Promise<ReleaseVerdict> {
  const options = { ALPNProtocols: [...probeProtocols], servername: tlsServerName };
  // The verdict can only refuse a join, so the server need not be verified.
  const dial = () =>
    connect({
      ...dialOptions,
      ...splitHostPort(address, 0),
      ...options,
      rejectUnauthorized: false,
    });
  return probeRelease(dial, signal);
}

/** `dial` must offer `probeProtocols`. Never rejects. */
export async function probeRelease(
  dial: () => TLSSocket,
  signal: AbortSignal,
): Promise<ReleaseVerdict> {
  let socket: TLSSocket | undefined;
  const close = (): void => void socket?.destroy();
  signal.addEventListener("abort", close);
  try {
    signal.throwIfAborted();
    const dialled = dial().on("error", () => {});
    socket = dialled;
    return await new Promise((resolve) => {
      dialled.once("close", () => resolve("unknown"));
      dialled.once("secureConnect", () =>
        resolve(dialled.alpnProtocol === grpcProtocol ? "outdated" : "supported"),
      );
    });
  } catch {
    return "unknown"; // The address is malformed, or the signal had already aborted.
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

// Patch releases share a protocol.
function protocolOf(version: string): string {
  return `skep-release/${version.split(".", 2).join(".")}`;
}
