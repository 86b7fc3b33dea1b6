import type { Server, Socket } from "node:net";
import { descriptorOf, setSocketOption } from "./socket-options.ts";

/**
 * Has the kernel close a connection once its other end has answered nothing for `timeoutMs`, with an error on the
 * socket. That costs no work in either process, and a peer that is only busy answers all the same (tcp(7)). For a
 * listening server it applies to each connection that the server accepts.
 */
export function closeDeadConnections(socket: Server | Socket, timeoutMs: number): void {
  const fd = descriptorOf(socket);
  const probeSeconds = Math.max(1, Math.floor(timeoutMs / 2000));
  setSocketOption(fd, "SO_KEEPALIVE", 1);
  setSocketOption(fd, "TCP_KEEPIDLE", probeSeconds);
  setSocketOption(fd, "TCP_KEEPINTVL", 1);
  setSocketOption(fd, "TCP_USER_TIMEOUT", timeoutMs);
}
