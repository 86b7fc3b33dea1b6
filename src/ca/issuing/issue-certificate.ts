import { failedPrecondition } from "../../base/errors.ts";
import { type NodeRoleName, organizationalUnits } from "../../rpc/roles.ts";
import { buildCertificate, extension, validityOf } from "../x509/certificate.ts";
import { authorityKeyIdentifier, keyIdentifier, subjectDer } from "../x509/certificate-fields.ts";
import { publicKeyOfCsr } from "../x509/csr.ts";
import {
  bitString,
  distinguishedName,
  embed,
  implicit,
  octetString,
  oid,
  oids,
  sequence,
} from "../x509/der-writer.ts";
import { backdateMs, parseRootCa } from "./root-ca.ts";

/** Swarm's minimum. Nodes might not renew certificates with a shorter validity in time. */
const nodeCertLifeMinMs = 3_600_000;

export interface IssueRequest {
  /** The root and its key, as PEM. */
  readonly rootCert: string;
  readonly rootKey: string;
  /** As PEM. Only its public key is used. */
  readonly csrPem: string;
  readonly nodeId: string;
  readonly role: NodeRoleName;
  readonly clusterId: string;
  /** The lifetime from now. Clamped to at least one hour, and to the root's expiry. */
  readonly expiryMs: number;
  readonly nowMs: number;
}

/**
 * Issues the certificate (PEM) of a node, with the same names as Swarm: CN is the node id, OU the role and O the
 * cluster. Throws INVALID_ARGUMENT for a bad request, FAILED_PRECONDITION when the root has expired.
 */
export function issueCertificate(request: IssueRequest): string {
  const { nodeId, role, clusterId, nowMs } = request;
  const publicKey = publicKeyOfCsr(request.csrPem);
  const root = parseRootCa({ certificatePem: request.rootCert, privateKeyPem: request.rootKey });
  const rootUntilMs = validityOf(root.certificate).untilMs;
  if (rootUntilMs <= nowMs) {
    throw failedPrecondition(
      "the cluster's root certificate has expired by this manager's clock; check the clock, or rotate the root",
    );
  }
  const lifeMs = Math.max(request.expiryMs, nodeCertLifeMinMs);
  return buildCertificate({
    issuer: embed(subjectDer(root.certificate)),
    issuerKey: root.privateKey,
    subject: distinguishedName(
      [oids.organization, clusterId],
      [oids.organizationalUnit, organizationalUnits[role]],
      [oids.commonName, nodeId],
    ),
    publicKey,
    notBeforeMs: nowMs - backdateMs,
    notAfterMs: Math.min(nowMs + lifeMs, rootUntilMs),
    extensions: [
      extension(oids.basicConstraints, true, sequence()), // not a CA
      extension(oids.keyUsage, true, bitString(Buffer.from([0x80]), 7)), // digitalSignature
      extension(oids.extendedKeyUsage, false, sequence(oid(oids.serverAuth), oid(oids.clientAuth))),
      extension(oids.subjectKeyIdentifier, false, octetString(keyIdentifier(publicKey))),
      extension(
        oids.authorityKeyIdentifier,
        false,
        sequence(implicit(0, authorityKeyIdentifier(root.certificate))),
      ),
      extension(
        oids.subjectAltName,
        false,
        // Tag 2 is dNSName.
        sequence(...dnsNamesOf(nodeId, role).map((name) => implicit(2, Buffer.from(name)))),
      ),
    ],
  });
}

/** The subject alternative names of a node. */
export function dnsNamesOf(nodeId: string, role: NodeRoleName): string[] {
  const unit = organizationalUnits[role];
  return role === "manager" ? [unit, nodeId, "swarm-ca"] : [unit, nodeId];
}
