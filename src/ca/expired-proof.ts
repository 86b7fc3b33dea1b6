import { createPrivateKey, sign, verify, type X509Certificate } from "node:crypto";
import { ClusterError } from "../base/errors.ts";
import type { ExpiredCertificateProof } from "../gen/skep/ExpiredCertificateProof.ts";
import type { Meta } from "../gen/skep/Meta.ts";
import { timestampMs } from "../model/time.ts";
import type { TlsIdentity } from "../rpc/credentials.ts";
import { type PeerIdentity, parsePeerSubject } from "../rpc/roles.ts";
import { readCertificate, subjectOf, validityOf } from "./x509/certificate.ts";
import { publicKeyOfCsr } from "./x509/csr.ts";
import { isTrusted } from "./x509/trust.ts";

const signaturePrefix = "skep renewal\0";
const proofBytesMax = 16 * 1024;
/** Gives nodes with short-lived certificates time to return after some days of downtime. */
const graceMinMs = 30 * 24 * 3_600_000;

/**
 * For how long an expired certificate can still be renewed: as long as certificates are valid, and at least
 * 30 days.
 */
export function renewalGraceMs(nodeCertExpiryMs: number): number {
  return Math.max(nodeCertExpiryMs, graceMinMs);
}

/** Signs a request for a new certificate with the key of the expired one. */
export function proveExpired(
  { certificatePem, privateKeyPem }: Pick<TlsIdentity, "certificatePem" | "privateKeyPem">,
  csr: Uint8Array,
): { certificate: Buffer; signature: Buffer } {
  return {
    certificate: Buffer.from(certificatePem),
    signature: sign("sha256", signedPayload(csr), createPrivateKey(privateKeyPem)),
  };
}

/**
 * Checks a proof and returns the node that it identifies. Throws UNAUTHENTICATED unless the certificate is from our
 * cluster and root, expired less than `graceMs` ago, is the last one issued to the node (`lastOf`), and its key has
 * signed the request. An older certificate is accepted if the request has the same key as the last one issued: then the
 * node never received that certificate, or could not use it.
 */
export function checkExpiredProof(
  proof: ExpiredCertificateProof,
  csr: Uint8Array,
  cluster: {
    readonly rootsPem: string;
    readonly clusterId: string;
    readonly nowMs: number;
    readonly graceMs: number;
    /** The PEM chain that was last issued to a node; undefined for an unknown node. */
    lastOf(nodeId: string): string | undefined;
    /** When the node's object was created and last changed, by the cluster clock. */
    metaOf?(nodeId: string): Meta | null | undefined;
  },
): PeerIdentity {
  if (proof.certificate.length > proofBytesMax) throw invalidProof("it is too large");
  const pem = proof.certificate.toString();
  const certificate = parseCertificate(pem);
  const peer = parsePeerSubject(subjectOf(certificate), cluster.clusterId);
  if (peer instanceof Error) throw invalidProof(peer.message);
  if (cluster.nowMs - graceStartMs(certificate, cluster.metaOf?.(peer.nodeId)) > cluster.graceMs) {
    throw invalidProof(
      `it expired on ${certificate.validTo}, which is too long ago; leave and join again`,
    );
  }
  const lastPem = cluster.lastOf(peer.nodeId);
  const last = lastPem === undefined ? undefined : parseCertificate(lastPem);
  const isLast = last?.fingerprint256 === certificate.fingerprint256;
  const requestsKeyOfLast = () =>
    last?.publicKey.equals(publicKeyOfCsr(Buffer.from(csr).toString())) === true;
  if (!isLast && !requestsKeyOfLast()) {
    throw invalidProof(`it is not the last one of node ${peer.nodeId}; leave and join again`);
  }
  if (!isTrusted(pem, cluster.rootsPem)) {
    throw invalidProof("it was not issued by this cluster's root");
  }
  if (!verify("sha256", signedPayload(csr), certificate.publicKey, proof.signature)) {
    throw invalidProof("the request is not signed by its key");
  }
  return peer;
}

// A certificate that expired before its node existed was issued under a clock that was behind. The cluster clock never
// goes back, so the node's last change is no earlier than the true time of issue.
function graceStartMs(certificate: X509Certificate, meta: Meta | null | undefined): number {
  const { untilMs } = validityOf(certificate);
  return meta && untilMs < timestampMs(meta.createdAt) ? timestampMs(meta.updatedAt) : untilMs;
}

function parseCertificate(pem: string): ReturnType<typeof readCertificate> {
  try {
    return readCertificate(pem, "the old certificate");
  } catch (error) {
    throw invalidProof("it is not a certificate", error);
  }
}

function signedPayload(csr: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from(signaturePrefix), csr]);
}

function invalidProof(why: string, cause?: unknown): ClusterError {
  return new ClusterError("UNAUTHENTICATED", `the expired certificate is not accepted: ${why}`, {
    details: { refused: "node" },
    cause,
  });
}
