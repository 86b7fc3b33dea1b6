import { networkInterfaces } from "node:os";
import { connect } from "node:tls";
import { failedPrecondition } from "../../base/errors.ts";
import { canonicalIp, splitHostPort } from "../../base/ip.ts";
import { copiedNodeText } from "../../model/copied-node.ts";
import type { MemberState } from "../state/member-file.ts";

const answerMs = 2_000;

/**
 * Throws FAILED_PRECONDITION if this manager already runs on another machine. It must be called before the manager
 * listens. No leader can refuse a manager's copy in time: it would vote in Raft, or lead a cluster of its own.
 */
export async function checkIsNoCopy(state: MemberState, rootCaPem: string): Promise<void> {
  if (state.raftId === 0) return;
  const { host, port } = splitHostPort(state.advertiseAddress, 0);
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  if (own.some(({ address }) => canonicalIp(address) === canonicalIp(host))) return;
  if ((await nodeAt(host, port, rootCaPem)) !== state.nodeId) return;
  throw failedPrecondition(copiedNodeText(state.nodeId, host));
}

// The node id in the certificate of the server there; undefined unless a node of this cluster answers.
function nodeAt(host: string, port: number, ca: string): Promise<unknown> {
  return new Promise((resolve) => {
    // A node's certificate names no address.
    const checkServerIdentity = () => undefined;
    const socket = connect({ host, port, ca, checkServerIdentity, ALPNProtocols: ["h2"] });
    const timer = setTimeout(() => end(undefined), answerMs);
    const end = (nodeId: unknown): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(nodeId);
    };
    socket.once("secureConnect", () => end(socket.getPeerCertificate().subject?.CN));
    socket.on("error", () => end(undefined));
  });
}
