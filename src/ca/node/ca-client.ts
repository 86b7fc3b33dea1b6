import { createPrivateKey } from "node:crypto";
import type { Clock } from "../../base/clock.ts";
import { ClusterError, failedPrecondition, isClusterError } from "../../base/errors.ts";
import type { GetRootCaCertificateResponse } from "../../gen/skep/GetRootCaCertificateResponse.ts";
import type { IssueNodeCertificateRequestInput } from "../../gen/skep/IssueNodeCertificateRequest.ts";
import type { IssueNodeCertificateResponse } from "../../gen/skep/IssueNodeCertificateResponse.ts";
import type { JoinProbe } from "../../gen/skep/JoinProbe.ts";
import type { NodeAvailability } from "../../gen/skep/NodeAvailability.ts";
import type { StartJoinProbeRequest } from "../../gen/skep/StartJoinProbeRequest.ts";
import type { StartJoinProbeResponse } from "../../gen/skep/StartJoinProbeResponse.ts";
import { featureNames } from "../../model/features/features.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import { parsePeerSubject } from "../../rpc/roles.ts";
import { proveExpired } from "../expired-proof.ts";
import { type JoinToken, parseJoinToken, verifyDigest } from "../join-token.ts";
import { readCertificate, subjectOf, validityOf } from "../x509/certificate.ts";
import { createKeyAndCsr, type KeyAndCsr } from "../x509/csr.ts";
import { isTrusted } from "../x509/trust.ts";
import { findClockRefusal } from "./clock-refusal.ts";
import { callNodeCa } from "./join-channel.ts";

const callTimeoutMs = 10_000;
/**
 * For the manager that has just sent the root. Longer, because timing out could leave a node object that never
 * connects.
 */
const issueTimeoutMs = 30_000;
const redirectsMax = 5;

/**
 * Gets the cluster's root (PEM) from a manager and checks it against the token. Throws FAILED_PRECONDITION when they do
 * not match.
 */
async function fetchRootCa(
  address: string,
  token: JoinToken,
  clock: Pick<Clock, "now">,
): Promise<GetRootCaCertificateResponse & { readonly rootPem: string }> {
  const response = await callNodeCa<object, GetRootCaCertificateResponse>(
    address,
    { kind: "nobody" },
    "GetRootCaCertificate",
    {},
    clock.now() + callTimeoutMs,
  );
  const rootPem = response.certificate.toString();
  verifyDigest(rootPem, token);
  readCertificate(rootPem, "the cluster's root"); // throws if it is not a certificate
  return { ...response, rootPem };
}

/** A joining node's end of the WireGuard tunnel. Its checks throw to stop joining, before the node is created. */
export interface JoiningTunnel {
  /** "ip:port" */
  readonly endpoint: string;
  checkHost(): Promise<void>;
  checkPath(probe: JoinProbe): Promise<void>;
}

export interface JoinRequest {
  /** The host:port of any manager. */
  readonly address: string;
  /** A join token, `SWMTKN-1-…`. */
  readonly token: string;
  readonly availability: NodeAvailability;
  /**
   * Why this host cannot be a manager; "" when it can. With a manager token, joining then fails with this
   * text (FAILED_PRECONDITION).
   */
  readonly managerObstacle?: string;
  /**
   * Called with the UDP port of the cluster's VXLAN traffic, or 0 if unknown, before the node is created. It
   * may throw to stop joining.
   */
  readonly checkVxlanPort?: (port: number) => Promise<void>;
  /** The address from which this node would send the traffic of overlay networks. */
  readonly dataPathAddress?: string;
  /** Used if the cluster encrypts all its networks. */
  readonly tunnel?: JoiningTunnel;
  /** Called with the address of each manager before it is asked for a certificate. It may throw too. */
  readonly checkManager?: (address: string) => Promise<void>;
}

/**
 * Joins a cluster as a new node: verifies the cluster's root with the token, creates a key, and gets a certificate from
 * the leader. Throws INVALID_ARGUMENT for a malformed or wrong token, FAILED_PRECONDITION for a wrong clock,
 * UNAVAILABLE when no manager answers.
 */
export async function joinCluster(
  request: JoinRequest,
  deps: { readonly clock: Pick<Clock, "now"> },
): Promise<TlsIdentity> {
  const token = parseJoinToken(request.token);
  const { rootPem, vxlanPort, isEncrypted } = await fetchRootCa(request.address, token, deps.clock);
  const tunnel = isEncrypted ? request.tunnel : undefined;
  await tunnel?.checkHost();
  await request.checkVxlanPort?.(vxlanPort);
  const { privateKeyPem, csrPem } = createKeyAndCsr();
  const input = {
    csr: Buffer.from(csrPem),
    token: request.token.trim(),
    availability: request.availability,
    managerObstacle: request.managerObstacle ?? "",
    features: { names: [...featureNames] },
    dataPathAddress: request.dataPathAddress ?? "",
  };
  const response = await callLeader([request.address], async (address) => {
    // Checked first, because the leader would create a node whose certificate this host cannot use.
    const manager = { name: `the manager at ${address}`, address };
    const refusal = await findClockRefusal(
      { name: "this node", rootCaPem: rootPem },
      manager,
      deps,
    );
    if (refusal !== undefined) throw failedPrecondition(refusal);
    if (tunnel) await probeTunnel(tunnel, { address, rootPem, token: input.token }, deps.clock);
    await request.checkManager?.(address);
    return await callNodeCa<IssueNodeCertificateRequestInput, IssueNodeCertificateResponse>(
      address,
      { kind: "root", rootPem },
      "IssueNodeCertificate",
      input,
      deps.clock.now() + (address === request.address ? issueTimeoutMs : callTimeoutMs),
    );
  });
  return identityOf(response, privateKeyPem, deps.clock);
}

/**
 * Replaces the certificate of a node, and gets the root certificates to trust from now on. Used for renewals and for a
 * new role or root. If the old certificate has expired, its key signs the request instead of TLS. After a failure, call
 * this again with the same new key, since only the response may have been lost. Throws PERMISSION_DENIED when the node
 * was removed, UNAUTHENTICATED when the old certificate is not accepted, FAILED_PRECONDITION when the new one is not
 * valid by this node's clock.
 */
export async function renewCertificate(
  identity: TlsIdentity,
  { privateKeyPem, csrPem }: KeyAndCsr,
  managers: readonly string[],
  channels: Pick<ChannelPool, "unary">,
  clock: Pick<Clock, "now">,
): Promise<TlsIdentity> {
  const csr = Buffer.from(csrPem);
  const requestCertificate = (input: IssueNodeCertificateRequestInput) =>
    callLeader(managers, (address) =>
      channels.unary(address, "NodeCa", "IssueNodeCertificate", input, {
        timeoutMs: callTimeoutMs,
      }),
    );
  const response = await requestCertificate({ csr }).catch((error: unknown) => {
    // The manager refused our certificate in TLS. Whether it has expired depends on the manager's clock, not on ours.
    if (!isClusterError(error, "UNAUTHENTICATED")) throw error;
    return requestCertificate({ csr, expired: proveExpired(identity, csr) });
  });
  if (response.nodeId !== identity.nodeId) {
    throw new ClusterError(
      "INTERNAL",
      `the new certificate is for ${response.nodeId}, not for this node`,
    );
  }
  return identityOf(response, privateKeyPem, clock);
}

async function probeTunnel(
  tunnel: JoiningTunnel,
  { address, rootPem, token }: Readonly<Record<"address" | "rootPem" | "token", string>>,
  clock: Pick<Clock, "now">,
): Promise<void> {
  const { probe } = await callNodeCa<StartJoinProbeRequest, StartJoinProbeResponse>(
    address,
    { kind: "root", rootPem },
    "StartJoinProbe",
    { token, endpoint: tunnel.endpoint },
    clock.now() + callTimeoutMs,
  ).catch((error: unknown) => {
    // A manager of the previous release answers no probes.
    if (isClusterError(error, "UNIMPLEMENTED")) return { probe: null };
    throw error;
  });
  if (probe) await tunnel.checkPath(probe);
}

/** Calls each address in turn until one succeeds. When a manager names the leader, that is called next. */
async function callLeader<T>(
  addresses: readonly string[],
  call: (address: string) => Promise<T>,
): Promise<T> {
  const waiting = [...addresses];
  let lastError: unknown = new ClusterError("UNAVAILABLE", "no address of a manager is known");
  let redirects = 0;
  for (let address = waiting.shift(); address !== undefined; address = waiting.shift()) {
    try {
      return await call(address);
    } catch (error) {
      lastError = error;
      if (!isClusterError(error, "NOT_LEADER", "UNAVAILABLE", "DEADLINE_EXCEEDED")) throw error;
      const leader = error.details["leaderAddress"];
      if (leader !== undefined && leader !== "" && redirects < redirectsMax) {
        redirects += 1;
        waiting.unshift(leader);
      }
    }
  }
  throw lastError;
}

/** Checks an issued certificate against our key, the given roots, the expected names and our clock. */
export function identityOf(
  response: Pick<IssueNodeCertificateResponse, "certificate" | "rootCa" | "clusterId" | "nodeId">,
  privateKeyPem: string,
  clock: Pick<Clock, "now">,
): TlsIdentity {
  const certificatePem = response.certificate.toString();
  const rootCaPem = response.rootCa.toString();
  const certificate = readCertificate(certificatePem, "what the manager issued");
  const peer = parsePeerSubject(subjectOf(certificate), response.clusterId);
  if (peer instanceof Error) throw new ClusterError("INTERNAL", peer.message);
  if (
    peer.nodeId !== response.nodeId ||
    !isTrusted(certificatePem, rootCaPem) ||
    !certificate.checkPrivateKey(createPrivateKey(privateKeyPem))
  ) {
    throw new ClusterError(
      "INTERNAL",
      "the manager issued a certificate that is not for this node",
    );
  }
  const { fromMs, untilMs } = validityOf(certificate);
  const nowMs = clock.now();
  if (nowMs < fromMs || nowMs >= untilMs) {
    const here = new Date(nowMs).toISOString();
    throw failedPrecondition(
      `the clocks of this node and of the manager differ: the certificate issued now is valid from ${certificate.validFrom} to ${certificate.validTo}, and here it is ${here}; correct the wrong clock`,
    );
  }
  return { certificatePem, privateKeyPem, rootCaPem, clusterId: response.clusterId, ...peer };
}
