import { closeSync, openSync } from "node:fs";
import { familyOf } from "../../../../../base/cidr.ts";
import {
  isListening,
  listenOn,
  socketInNamespace,
} from "../../../../../base/kernel/namespace-socket.ts";
import type { ListeningSocket } from "../plans/frontends.ts";

export const sitePorts = [80, 443] as const;

/**
 * The host sockets that HAProxy inherits, with their fd numbers in HAProxy. It always gets all four, even if a port is
 * still taken, so that listening on that port later needs only a reload.
 */
export const inheritedSockets = ([4, 6] as const)
  .flatMap((family) => sitePorts.map((port) => ({ family, port })))
  .map((socket, index) => ({ ...socket, fd: 3 + index }));

/** Opens the sockets unbound. On a kernel without IPv6, /dev/null fills the IPv6 slots. */
export function openSiteSockets(): number[] {
  return inheritedSockets.map(({ family }) => {
    try {
      return socketInNamespace("/proc/thread-self/ns/net", "tcp", family);
    } catch {
      return openSync("/dev/null", "r");
    }
  });
}

/**
 * Starts listening on the sockets in `fds` that belong to `ports`, on `hostIp` or on all addresses. Returns all
 * listening sockets, with their fd numbers in HAProxy.
 */
export function listenAt(
  fds: readonly number[],
  ports: readonly number[],
  hostIp: string | undefined,
): ListeningSocket[] {
  return inheritedSockets.flatMap(({ family, port, fd }, index) => {
    const localFd = fds[index] ?? -1;
    const address = hostIp ?? (family === 4 ? "0.0.0.0" : "::");
    const shouldListen = ports.includes(port) && familyOf(address) === family;
    if (shouldListen && !isListening(localFd)) listenOn(localFd, address, port);
    return isListening(localFd) ? { fd, port } : [];
  });
}

export function closeAll(fds: readonly number[]): void {
  for (const fd of fds) closeSync(fd);
}
