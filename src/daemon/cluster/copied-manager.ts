import { networkInterfaces } from "node:os";
import { connect } from "node:tls";
import { backdateRoots } from "../../base/backdate-roots.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { canonicalIp, splitHostPort } from "../../base/ip.ts";
import { copiedNodeText } from "../../model/copied-node.ts";
import type { MemberState } from "../state/member-file.ts";

const timeoutMs = 2_000;

export interface CloneCheckDeps {
  readonly isLocal: (ip: string) => boolean;
  /** The id of the node of this cluster that answers at a "host:port". */
  readonly nodeIdAt: (address: string) => Promise<unknown>;
  readonly writeMember: (state: MemberState) => Promise<void>;
}

/**
 * Throws FAILED_PRECONDITION if this machine is known to be a copy, or if a manager with this node ID already runs on
 * another machine, which it stores. Must be called before the manager listens: the leader could not reject a clone
 * before it votes in Raft or leads a cluster of its own.
 */
export async function checkNotClonedManager(
  state: MemberState,
  { isLocal, nodeIdAt, writeMember }: CloneCheckDeps,
): Promise<void> {
  const { nodeId, raftId, advertiseAddress, copyOf } = state;
  if (copyOf !== undefined) throw failedPrecondition(copiedNodeText(nodeId, copyOf));
  const { host } = splitHostPort(advertiseAddress, 0);
  if (raftId === 0 || isLocal(host) || (await nodeIdAt(advertiseAddress)) !== nodeId) return;
  await writeMember({ ...state, copyOf: host });
  throw failedPrecondition(copiedNodeText(nodeId, host));
}

/** The probes of `checkNotClonedManager` on this host. */
export function hostProbes(rootCaPem: string): Omit<CloneCheckDeps, "writeMember"> {
  return {
    isLocal: (ip) =>
      Object.values(networkInterfaces()).some((addresses) =>
        addresses?.some(({ address }) => canonicalIp(address) === canonicalIp(ip)),
      ),
    nodeIdAt(address) {
      const { host, port } = splitHostPort(address, 0);
      return fetchNodeIdAt(host, port, rootCaPem);
    },
  };
}

// Returns the node ID in the server's certificate; undefined unless a node of this cluster responds.
function fetchNodeIdAt(host: string, port: number, rootCaPem: string): Promise<unknown> {
  return new Promise((resolve) => {
    // Node certificates contain no address, so skip hostname verification.
    const checkServerIdentity = () => undefined;
    const ca = backdateRoots(rootCaPem);
    const socket = connect({ host, port, ca, checkServerIdentity, ALPNProtocols: ["h2"] });
    const timer = setTimeout(() => end(undefined), timeoutMs);
    const end = (nodeId: unknown): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(nodeId);
    };
    socket.once("secureConnect", () => end(socket.getPeerCertificate().subject?.CN));
    socket.on("error", () => end(undefined));
  });
}
