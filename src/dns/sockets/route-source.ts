import { createSocket } from "node:dgram";
import { familyOf } from "../../base/cidr.ts";
import { socketInNamespace } from "../../base/kernel/namespace-socket.ts";

/**
 * The address from which the network namespace at this path, or else the host, would send to `ip`; undefined without a
 * route. Connecting a UDP socket sends nothing.
 */
export async function routeSource(ip: string, namespacePath?: string): Promise<string | undefined> {
  const family = familyOf(ip);
  const fd = socketInNamespace(namespacePath, "udp", family);
  const socket = createSocket(family === 6 ? "udp6" : "udp4");
  return await new Promise<string | undefined>((resolve) => {
    socket.on("connect", () => resolve(socket.address().address));
    socket.on("error", () => resolve(undefined));
    socket.bind({ fd }).connect(9, ip);
  }).finally(() => socket.close());
}
