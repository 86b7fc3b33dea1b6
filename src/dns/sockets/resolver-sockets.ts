import { closeSync } from "node:fs";
import { errorMessage } from "../../base/errors.ts";
import { bindInNamespace, boundPort } from "../../base/kernel/namespace-socket.ts";
import { setSocketOption } from "../../base/kernel/socket-options.ts";
import type { Logger } from "../../base/log.ts";
import { dnsPort, type ResolverPorts, redirectPorts, resolverAddress } from "./port-redirect.ts";

/** These ports are unassigned by IANA and outside the ephemeral range. */
const [portMin, portMax] = [225, 241];
/** The receive buffer, enough for about 2,500 queued queries. */
const queueBytes = 1 << 20;

/** The file descriptors of a resolver's bound sockets. */
export interface ResolverSockets {
  readonly udp: number;
  readonly tcp: number;
  /** Absent if the sockets are bound to port 53 itself. */
  readonly ports?: ResolverPorts;
}

/**
 * Opens the sockets that a sandbox reaches at 127.0.0.11:53. `shared` is a bound UDP socket from conmon, with the queries
 * that wait in it. It is either used or closed.
 */
export async function openResolverSockets(
  namespacePath: string,
  shared: number | undefined,
  log: Logger,
): Promise<ResolverSockets> {
  const portOf = (fd: number) => boundPort(fd, resolverAddress);
  const udp = shared ?? bindFrom(namespacePath, "udp", portMin);
  if (portOf(udp) === dnsPort) return withTcp(namespacePath, udp, dnsPort);
  // Listen on other ports and redirect port 53 to them, which leaves port 53 free for the container's own programs.
  const { tcp } = withTcp(namespacePath, udp, portMin);
  const ports = { udp: portOf(udp), tcp: portOf(tcp) };
  try {
    await redirectPorts(namespacePath, ports);
    return { udp, tcp, ports };
  } catch (error) {
    log.warn(
      { err: errorMessage(error) },
      "a container cannot listen on 0.0.0.0:53, because its resolver needs the port",
    );
    for (const fd of [udp, tcp]) closeSync(fd);
    return withTcp(namespacePath, bindFrom(namespacePath, "udp", dnsPort), dnsPort);
  }
}

function withTcp(namespacePath: string, udp: number, port: number): ResolverSockets {
  setSocketOption(udp, "SO_RCVBUFFORCE", queueBytes);
  try {
    return { udp, tcp: bindFrom(namespacePath, "tcp", port) };
  } catch (error) {
    closeSync(udp);
    throw error;
  }
}

/** Binds to the first free port from `port` to `portMax`. Port 53 has no fallback. */
function bindFrom(namespacePath: string, kind: "udp" | "tcp", port: number): number {
  try {
    return bindInNamespace(namespacePath, kind, resolverAddress, port);
  } catch (error) {
    if (port === dnsPort || port === portMax) throw error;
    return bindFrom(namespacePath, kind, port + 1);
  }
}
