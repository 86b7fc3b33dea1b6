import { closeSync } from "node:fs";
import { boundPort } from "../../base/kernel/namespace-socket.ts";
import type { ProcessRef } from "../control/resolver-state.ts";
import { resolverAddress } from "../sockets/port-redirect.ts";

const socketFd = 4;

/**
 * Duplicates the resolver's UDP socket if the conmon of an adopted container holds one. That socket occupies its port
 * for as long as the container runs, and queries may wait in it.
 */
export async function copyConmonSocket(
  conmon: ProcessRef | undefined,
  copyFileOf: (owner: ProcessRef, fd: number) => Promise<number | undefined>,
): Promise<number | undefined> {
  const fd = conmon && (await copyFileOf(conmon, socketFd));
  if (fd === undefined) return undefined;
  const isResolverSocket = boundPort(fd, resolverAddress) !== 0;
  if (isResolverSocket) return fd;
  closeSync(fd);
  return undefined;
}
