import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";
import { type Clock, sleep } from "../../base/clock.ts";
import { splitHostPort } from "../../base/ip.ts";

const rounds = { count: 25, pauseMs: 200 };

/**
 * Finds out with which of the `ends` ("ip:port") datagrams pass in both directions, and resolves with their indexes. All
 * ends run this at the same time with the same `id`. As in WireGuard, it is enough if one of two can begin.
 *
 * A datagram has the id, the sender's index and a step: 0 greets, 1 answers, and 2 confirms the answer.
 */
export async function greetPeers(
  id: string,
  { ends, own }: { readonly ends: readonly string[]; readonly own: number },
  clock: Clock,
): Promise<number[]> {
  const peers = new Map(ends.map((end, index) => [index, splitHostPort(end, 0)]));
  const port = peers.get(own)?.port ?? 0;
  peers.delete(own);
  const reached: number[] = [];
  // WireGuard listens in both families. A socket of IPv6 reaches the others by mapped addresses.
  const hasIpv6 = ends.some((end) => isIPv6(splitHostPort(end, 0).host));
  const socket = createSocket(hasIpv6 ? "udp6" : "udp4");
  const send = (step: number, host: string, to: number) => {
    const address = hasIpv6 && !isIPv6(host) ? `::ffff:${host}` : host;
    // A firewall or a missing route fails the call, which is as good as no answer.
    if (to !== 0) socket.send(`${id} ${own} ${step}`, to, address, () => {});
  };
  socket.on("message", (message, from) => {
    const [given, index, step] = message.toString("latin1", 0, 100).split(" ");
    if (given !== id) return;
    if (step === "0" || step === "1") send(Number(step) + 1, from.address, from.port);
    if (step !== "0" && peers.delete(Number(index))) reached.push(Number(index));
  });
  try {
    await once(socket.bind(port), "listening");
    socket.on("error", () => {}); // what is not received counts as lost
    for (let round = 0; round < rounds.count && peers.size > 0; round += 1) {
      for (const peer of peers.values()) send(0, peer.host, peer.port);
      await sleep(clock, rounds.pauseMs);
    }
    return reached;
  } finally {
    await new Promise<void>((resolve) => socket.close(resolve));
  }
}
