import type { Clock } from "../../base/clock.ts";
import { ClusterError, failedPrecondition, invalidArgument } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import { outdatedText } from "../../base/version-skew.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { IssueNodeCertificateRequest } from "../../gen/skep/IssueNodeCertificateRequest.ts";
import type { IssueNodeCertificateResponseInput } from "../../gen/skep/IssueNodeCertificateResponse.ts";
import type { JoinProbe } from "../../gen/skep/JoinProbe.ts";
import type { Node, NodeInput } from "../../gen/skep/Node.ts";
import type { NodeCaHandlers } from "../../gen/skep/NodeCa.ts";
import type { NodeCertificateInput } from "../../gen/skep/NodeCertificate.ts";
import type { NodeRole } from "../../gen/skep/NodeRole.ts";
import { clusterSettingsOf, defaultVxlanPort } from "../../model/defaults.ts";
import { baselineFeatures } from "../../model/features/baseline.ts";
import { describeFeatures } from "../../model/features/features.ts";
import { checkJoiningAddress } from "../../model/networks/default-encryption.ts";
import { encryptsAll } from "../../model/networks/network-settings.ts";
import type { ServiceHandlers } from "../../rpc/api.ts";
import type { CallContext } from "../../rpc/call.ts";
import type { NodeRoleName, PeerIdentity, RoleRule } from "../../rpc/roles.ts";
import { checkExpiredProof, renewalGraceMs } from "../expired-proof.ts";
import { constantTimeEqual, parseJoinToken } from "../join-token.ts";
import { decodePem } from "../x509/pem.ts";
import { trustBundleOf } from "../x509/trust.ts";
import { AttemptLimiter } from "./attempt-limiter.ts";
import { rootOf, type Signer } from "./signer.ts";

const needsToken = "A valid join token is necessary to join this cluster";

/** The part of the cluster's state that the CA needs. The manager implements it with its store. */
export interface CaState {
  /** Throws NOT_LEADER (with the leader's address) unless this manager leads and its state is current. */
  ensureLeader(): Promise<void>;
  cluster(): Cluster | undefined;
  node(id: string): Node | undefined;
  addNode(node: NodeInput): Promise<void>;
  setCertificate(nodeId: string, certificate: NodeCertificateInput): Promise<void>;
}

export interface CaServerDeps {
  readonly state: CaState;
  readonly signer: Pick<Signer, "sign">;
  readonly clock: Clock;
  readonly random: Random;
  /** Starts to answer a joining node at this host's WireGuard port. Resolves with null if that is not possible. */
  readonly startJoinProbe?: ((endpoint: string) => Promise<JoinProbe | null>) | undefined;
}

/** Anyone may call NodeCa, since a joining node has no certificate yet. */
export const caRoles = {
  GetRootCaCertificate: "anyone",
  StartJoinProbe: "anyone",
  IssueNodeCertificate: "anyone",
} as const satisfies Record<string, RoleRule>;

/**
 * The NodeCa service. A join token determines the role of a new node, for which a node object is created. A node with a
 * certificate, even one that expired recently, gets a new one for its role in the cluster's state. Throws
 * INVALID_ARGUMENT for a wrong token, PERMISSION_DENIED for a removed node, UNAUTHENTICATED for a certificate that is
 * not accepted.
 */
export function caHandlers(deps: CaServerDeps): ServiceHandlers<NodeCaHandlers> {
  const limiter = new AttemptLimiter(deps.clock);
  return {
    async getRootCaCertificate() {
      const { cluster, rootCa } = rootOf(deps.state.cluster());
      const vxlanPort = cluster.networkDefaults?.vxlanPort || defaultVxlanPort;
      return {
        certificate: rootCa.caCert,
        vxlanPort,
        ...(encryptsAll(cluster.spec) && { isEncrypted: true }),
      };
    },
    async startJoinProbe({ token, endpoint }, context) {
      await deps.state.ensureLeader();
      checkToken(deps.state, limiter, token, context);
      return { probe: (await deps.startJoinProbe?.(endpoint)) ?? null };
    },
    async issueNodeCertificate(request, context) {
      // Also on a follower, because a leader of the previous release would accept the node.
      if (request.token !== "") checkNotOutdated(request, context);
      await deps.state.ensureLeader();
      return request.token === ""
        ? await renew(deps, request, renewingPeer(deps, limiter, request, context))
        : await join(deps, limiter, request, context);
    },
  };
}

async function join(
  deps: CaServerDeps,
  limiter: AttemptLimiter,
  request: IssueNodeCertificateRequest,
  context: CallContext,
): Promise<IssueNodeCertificateResponseInput> {
  const role = checkToken(deps.state, limiter, request.token, context);
  if (request.dataPathAddress)
    checkJoiningAddress(deps.state.cluster()?.spec ?? null, request.dataPathAddress);
  if (role === "MANAGER") checkNewManager(deps.state.cluster(), request);
  const nodeId = newId(deps.random);
  const { response, certificate } = await issue(deps, request.csr, nodeId, role);
  await deps.state.addNode({
    id: nodeId,
    spec: { annotations: {}, desiredRole: role, availability: request.availability },
    status: { state: "UNKNOWN" },
    role,
    membership: "MEMBERSHIP_ACCEPTED",
    certificate,
  });
  return response;
}

/** Returns the role that the join token grants. */
function checkToken(
  state: CaState,
  limiter: AttemptLimiter,
  token: string,
  context: CallContext,
): NodeRole {
  const host = checkRateLimit(limiter, context);
  const role = roleOfToken(state, token);
  if (role !== undefined) return role;
  limiter.recordFailure(host);
  throw invalidArgument(needsToken);
}

// A joining node states no version, but only the previous release and later ones have all features of the baseline.
function checkNotOutdated({ features }: IssueNodeCertificateRequest, context: CallContext): void {
  if (baselineFeatures.every((name) => features?.names.includes(name))) return;
  throw failedPrecondition(outdatedText(`the node at ${hostOf(context)}`));
}

function hostOf({ remoteAddress }: CallContext): string {
  return remoteAddress.replace(/:\d+$/, "");
}

function checkNewManager(
  cluster: Cluster | undefined,
  { managerObstacle, features }: IssueNodeCertificateRequest,
): void {
  // `managerObstacle` is the node's own report of why it cannot be a manager.
  if (managerObstacle !== "") throw failedPrecondition(managerObstacle);
  const missing = (cluster?.features ?? []).filter((name) => !features?.names.includes(name));
  if (missing.length === 0) return;
  throw failedPrecondition(
    `this node cannot be a manager: the swarm uses ${describeFeatures(missing)}, which the node's version of Skep lacks; upgrade it, or join as a worker`,
  );
}

async function renew(
  deps: CaServerDeps,
  request: IssueNodeCertificateRequest,
  peer: PeerIdentity,
): Promise<IssueNodeCertificateResponseInput> {
  const node = deps.state.node(peer.nodeId);
  if (node === undefined || isRemoved(deps.state.cluster(), peer.nodeId)) {
    throw new ClusterError(
      "PERMISSION_DENIED",
      `node ${peer.nodeId} was removed from the cluster; leave it and join again`,
    );
  }
  const { response, certificate } = await issue(deps, request.csr, node.id, node.role);
  await deps.state.setCertificate(node.id, certificate);
  return response;
}

async function issue(
  { state, signer }: CaServerDeps,
  csr: Uint8Array,
  nodeId: string,
  role: NodeRole,
): Promise<{ response: IssueNodeCertificateResponseInput; certificate: NodeCertificateInput }> {
  const csrPem = Buffer.from(csr).toString("latin1");
  const { cluster, rootCa } = rootOf(state.cluster());
  const pem = await signer.sign(cluster, { csrPem, nodeId, role: roleNames[role] });
  const certificate = Buffer.from(pem);
  const trusted = Buffer.from(trustBundleOf(rootCa));
  return {
    response: { nodeId, role, certificate, rootCa: trusted, clusterId: cluster.id },
    certificate: {
      role,
      csr: Buffer.from(decodePem(csrPem, "CERTIFICATE REQUEST")),
      state: "ISSUANCE_ISSUED",
      certificate,
    },
  };
}

/** The node that asks for renewal, identified by its TLS certificate or by the proof for an expired one. */
function renewingPeer(
  { state, clock }: CaServerDeps,
  limiter: AttemptLimiter,
  request: IssueNodeCertificateRequest,
  context: CallContext,
): PeerIdentity {
  if (context.peer !== undefined) return context.peer;
  if (request.expired === null) {
    throw new ClusterError("UNAUTHENTICATED", needsToken);
  }
  const host = checkRateLimit(limiter, context);
  const { cluster, rootCa } = rootOf(state.cluster());
  try {
    return checkExpiredProof(request.expired, request.csr, {
      rootsPem: trustBundleOf(rootCa),
      clusterId: cluster.id,
      nowMs: clock.now(),
      graceMs: renewalGraceMs(clusterSettingsOf(cluster).nodeCertExpiryMs),
      lastOf: (nodeId) => state.node(nodeId)?.certificate?.certificate.toString(),
      metaOf: (nodeId) => state.node(nodeId)?.meta,
    });
  } catch (error) {
    limiter.recordFailure(host);
    throw error;
  }
}

/** Returns the caller's IP address. Throws RESOURCE_EXHAUSTED after too many failed attempts from that address. */
function checkRateLimit(limiter: AttemptLimiter, context: CallContext): string {
  const host = hostOf(context);
  if (!limiter.isBlocked(host)) return host;
  throw new ClusterError("RESOURCE_EXHAUSTED", "too many wrong join tokens; try again in a minute");
}

/** The role names that certificates use. */
export const roleNames: Readonly<Record<NodeRole, NodeRoleName>> = {
  WORKER: "worker",
  MANAGER: "manager",
};

function roleOfToken(state: CaState, token: string): NodeRole | undefined {
  const tokens = rootOf(state.cluster()).rootCa.joinTokens;
  const { secret } = parseJoinToken(token);
  // Compares both in any case, so that the response time does not reveal which one matched.
  const isManager = constantTimeEqual(secret, secretOf(tokens?.manager));
  const isWorker = constantTimeEqual(secret, secretOf(tokens?.worker));
  if (isManager) return "MANAGER";
  return isWorker ? "WORKER" : undefined;
}

/** For a missing token, returns text that no secret can match. */
function secretOf(token: string | undefined): string {
  return token === undefined || token === "" ? "no such token" : parseJoinToken(token).secret;
}

/** Whether the node was removed, so that its certificates are no longer accepted. */
export function isRemoved(cluster: Cluster | undefined, nodeId: string): boolean {
  return cluster?.blacklistedCertificates.some((entry) => entry.nodeId === nodeId) ?? false;
}
