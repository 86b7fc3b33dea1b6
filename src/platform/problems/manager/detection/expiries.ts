import { X509Certificate } from "node:crypto";
import { shellWord } from "../../../../base/shell-word.ts";
import type { ApiCertificate } from "../../../../gen/skep/ApiCertificate.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { timestampMs } from "../../../../model/time.ts";
import { hostnameOf, isDown } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  expiryWarningMs,
  minuteText,
} from "../../../sites/model/certificates/certificate-state.ts";
import { escalateIf } from "./levels.ts";
import { nodeSubject, problemOf, type Subject, swarmSubject } from "./problem.ts";

/** A certificate that will expire unless someone acts. */
export interface Expiry {
  /** Distinguishes this from other expiries of the same object. */
  readonly topic: string;
  readonly what: string;
  readonly atMs: number;
  readonly remedy: string;
}

type Validity = { readonly fromMs: number; readonly untilMs: number } | undefined;

/** Nodes renew with at least 20% of the certificate's lifetime left, so below this fraction the renewal is overdue. */
const overdueShare = 0.16;
/** Cached because problems are recomputed every few seconds, and certificate parsing dominates the cost per node. */
const validities = new WeakMap<object, Validity>();

/**
 * Yields the certificates that expire within two weeks, one object at a time. Site certificates are reported
 * separately.
 */
export function* expiryProblems(view: StoreView, nowMs: number): Generator<Problem[]> {
  const due = (subject: Subject, expiries: readonly Expiry[]) =>
    expiries
      .filter(({ atMs }) => atMs - nowMs <= expiryWarningMs)
      .map((expiry) => {
        const text = `${expiryText(expiry, nowMs)}: ${expiry.remedy}`;
        return escalateIf(
          nowMs >= expiry.atMs,
          "critical",
          problemOf(subject, "expiry", text, expiry.topic),
        );
      });
  yield due(swarmSubject, rootExpiries(view));
  for (const node of [...view.all("node")]) {
    yield due(nodeSubject(node), nodeExpiries(node, nowMs));
  }
}

export function expiryText({ what, atMs }: Expiry, nowMs: number): string {
  return `${what} ${nowMs >= atMs ? "expired" : "expires"} at ${minuteText(atMs)}`;
}

/** The expiry dates of the cluster's root CA and site CA. */
export function rootExpiries(view: StoreView): Expiry[] {
  const { rootCa, siteCa } = view.cluster() ?? {};
  const rootValidity = rootCa && validityOf(rootCa, rootCa.caCert);
  const siteValidity = siteCa && validityOf(siteCa, siteCa.certificate);
  const expiries: Expiry[] = [];
  if (rootValidity) {
    const hasCaKey = rootCa.caKey.length > 0; // Without the key, an external CA signs.
    const flags = hasCaKey ? "" : " --ca-cert FILE --external-ca SPEC";
    const remedy = rootCa.rotation
      ? 'its rotation waits for all nodes, so start or remove those that "skep node ls" shows as down'
      : `run "skep swarm ca --rotate${flags}"`;
    expiries.push({
      topic: "root-ca",
      what: "the swarm's root certificate",
      atMs: rootValidity.untilMs,
      remedy,
    });
  }
  if (siteValidity) {
    const remedy = 'run "skep swarm site-ca --rotate", and give the new root to the browsers';
    expiries.push({
      topic: "site-ca",
      what: "the root certificate for sites",
      atMs: siteValidity.untilMs,
      remedy,
    });
  }
  return expiries;
}

/** The expiry dates of a node's certificates. Skips down nodes, whose reports may be stale. */
export function nodeExpiries(node: Node, nowMs: number): Expiry[] {
  if (isDown(node)) return [];
  const name = hostnameOf(node);
  const api = node.description?.apiCertificate;
  const expiries = api ? apiExpiries(api, name) : [];
  const validity = node.certificate && validityOf(node.certificate, node.certificate.certificate);
  if (!validity) return expiries;
  const lifetimeMs = validity.untilMs - validity.fromMs;
  if (validity.untilMs - nowMs < overdueShare * lifetimeMs) {
    const remedy = `its renewal is overdue, and "journalctl -u skepd -g renew" on ${name} says why`;
    expiries.push({
      topic: "node-certificate",
      what: `the certificate of node ${name}`,
      atMs: validity.untilMs,
      remedy,
    });
  }
  return expiries;
}

function apiExpiries(
  { expiresAt, caExpiresAt, folder, names }: ApiCertificate,
  name: string,
): Expiry[] {
  const restart = '"systemctl restart skepd"';
  const issue = (...words: string[]) =>
    `"skep access server-cert ${words.map(shellWord).join(" ")}"`;
  const source = names.length > 0 ? ` by those that ${issue(...names)} makes where the CA is` : "";
  // `folder` is the CA's folder, or "" if this host does not have the CA's key.
  const renew =
    folder === ""
      ? `replace the files of --tlscert and --tlskey${source}`
      : `run ${issue("--dir", folder, ...names)}`;
  return [
    {
      topic: "api-certificate",
      what: `the API's certificate of node ${name}`,
      atMs: timestampMs(expiresAt),
      remedy: `on ${name}, ${renew}, then run ${restart}`,
    },
    {
      topic: "api-ca",
      what: `the CA of the API's clients on node ${name}`,
      atMs: timestampMs(caExpiresAt),
      remedy: `on ${name}, replace the file of --tlscacert, or make a new CA with "skep access server-cert --dir NEW_FOLDER HOST"; then run ${restart}, and give each client a new certificate`,
    },
  ];
}

function validityOf(owner: object, pem: Uint8Array | string): Validity {
  if (!validities.has(owner)) validities.set(owner, readValidity(pem));
  return validities.get(owner);
}

function readValidity(pem: Uint8Array | string): Validity {
  try {
    const { validFrom, validTo } = new X509Certificate(pem);
    return { fromMs: Date.parse(validFrom), untilMs: Date.parse(validTo) };
  } catch {
    return undefined; // No certificate has been issued yet.
  }
}
