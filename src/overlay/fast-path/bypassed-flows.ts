import { setImmediate } from "node:timers/promises";
import {
  ConntrackSocket,
  type TcpEnd,
  type TrackedConnection,
} from "../../base/kernel/conntrack-socket.ts";
import { inNetworkNamespace } from "../../base/kernel/linux.ts";
import { runIn } from "../../network/kernel/commands.ts";
import { hasFlows } from "../../network/kernel/conntrack.ts";

// Conntrack in the ingress network's namespace misses most packets of a connection on the fast path. It may then take an
// idle one for dead, or an aborted one for open. The host's conntrack sees them all, so its verdict is copied.

/** Smaller connections stay off the fast path, which would gain them little. */
const bytesMin = 2 ** 20;
const connectionMark = "1";
/** Longer than the time between two repairs. */
const marginSeconds = 60;
const [synSent, reset] = [1, 8];
const flowsPerTurn = 256;

/** For the forward hook. The fast path learns only from replies that still have their mark after these rules. */
export const admissionRules = [
  `meta mark != 0 ct bytes < ${bytesMin} meta mark set 0`,
  `meta mark != 0 ct mark set ${connectionMark}`,
] as const;

/** Makes the entries of connections that have taken the fast path last as long as the host's, and counts them. */
export async function copyHostTimeouts(ingressPath: string): Promise<number> {
  if (!hasFlows(ingressPath)) return 0;
  const { stdout } = await runIn(ingressPath, "conntrack", [
    "-L",
    "-p",
    "tcp",
    "-m",
    connectionMark,
  ]);
  const flows = openFlows(stdout);
  const ingress = inNetworkNamespace(ingressPath, () => new ConntrackSocket());
  let host: ConntrackSocket | undefined;
  try {
    host = new ConntrackSocket();
    for (const [index, { client, entry }] of flows.entries()) {
      ingress.expireIn(client, entry, timeoutFor(host.find(entry, client)));
      if (index % flowsPerTurn === 0) await setImmediate();
    }
    return flows.length;
  } finally {
    host?.close();
    ingress.close();
  }
}

/** Pure: the connections in a listing of conntrack(8) that may still carry data. */
export function openFlows(listing: string): { client: TcpEnd; entry: TcpEnd }[] {
  const pattern =
    / (?:ESTABLISHED|FIN_WAIT|CLOSE_WAIT) src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)/g;
  return [...listing.matchAll(pattern)].map(([, from = "", to = "", fromPort, toPort]) => ({
    client: { ip: from, port: Number(fromPort) },
    entry: { ip: to, port: Number(toPort) },
  }));
}

/** Pure: the seconds that an entry has left. If the host sees a handshake, the client uses the port anew. */
export function timeoutFor(onHost: TrackedConnection | undefined): number {
  if (onHost === undefined || onHost.state === reset || onHost.state === synSent) return 0;
  return onHost.timeoutSeconds + marginSeconds;
}
