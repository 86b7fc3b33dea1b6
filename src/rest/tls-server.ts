import type { Server, ServerOptions } from "node:http";
import { createServer } from "node:https";
import { reportTlsRefusals, type TlsRefusalDeps } from "./access/tls-refusals.ts";

/** The server's certificate and key, and the CAs whose clients it accepts, as PEM. */
export interface ApiTls {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const handshakeMaxMs = 30_000;

/** Creates an HTTPS server that reads requests only from clients with a valid certificate. */
export function createTlsServer(tls: ApiTls, options: ServerOptions, deps: TlsRefusalDeps): Server {
  const server = createServer({
    ...options,
    ...tls,
    minVersion: "TLSv1.2",
    requestCert: true,
    rejectUnauthorized: true,
    handshakeTimeout: handshakeMaxMs,
  });
  // Clients of attach and exec close their side at the end of the input, and still read the output.
  server.on("secureConnection", (socket) => {
    socket.allowHalfOpen = true;
  });
  reportTlsRefusals(server, deps);
  return server;
}
