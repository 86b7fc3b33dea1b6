import { closeSync, openSync } from "node:fs";
import { familyOf } from "../../../../base/cidr.ts";
import {
  isListening,
  listenOn,
  socketInNamespace,
} from "../../../../base/kernel/namespace-socket.ts";
import type { Listening } from "../plans/frontends.ts";

export const sitePorts = [80, 443] as const;

/**
 * The sockets of the host that HAProxy inherits, by their numbers there. It gets all four, also those of a port that is
 * not free yet: they can begin to listen later, which takes only a reload.
 */
export const inherited = ([4, 6] as const)
  .flatMap((family) => sitePorts.map((port) => ({ family, port })))
  .map((socket, index) => ({ ...socket, fd: 3 + index }));

/** Opens them unbound. A kernel without IPv6 gets files that will never listen. */
export function openSiteSockets(): number[] {
  return inherited.map(({ family }) => {
    try {
      return socketInNamespace("/proc/thread-self/ns/net", "tcp", family);
    } catch {
      return openSync("/dev/null", "r");
    }
  });
}

/**
 * Lets those of `fds` listen that belong to `ports`, on `hostIp` or on all addresses. Returns all that listen now, as
 * HAProxy knows them.
 */
export function listenAt(
  fds: readonly number[],
  ports: readonly number[],
  hostIp: string | undefined,
): Listening[] {
  return inherited.flatMap(({ family, port, fd }, index) => {
    const own = fds[index] ?? -1;
    const address = hostIp ?? (family === 4 ? "0.0.0.0" : "::");
    const isWanted = ports.includes(port) && familyOf(address) === family;
    if (isWanted && !isListening(own)) listenOn(own, address, port);
    return isListening(own) ? { fd, port } : [];
  });
}

export function closeAll(fds: readonly number[]): void {
  for (const fd of fds) closeSync(fd);
}
