import { request as httpsRequest } from "node:https";
import { rootCertificates } from "node:tls";
import { dialOptions } from "../../base/dial-options.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { ExternalCa } from "../../gen/skep/ExternalCa.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import { type NodeRoleName, organizationalUnits } from "../../rpc/roles.ts";

/** Nodes wait 10 s for their certificate, and writing it to Raft takes time too. */
const timeoutMs = 6_000;
const answerBytesMax = 256 * 1024;

/** What an external CA needs to know for a node's certificate. */
export interface ExternalRequest {
  readonly csrPem: string;
  readonly nodeId: string;
  readonly role: NodeRoleName;
  readonly clusterId: string;
}

/**
 * The manager's client certificate for the external CA, and the cluster's roots. The external CA's own TLS
 * certificate may come from one of those roots or from a public one.
 */
export type ClientIdentity = Pick<TlsIdentity, "certificatePem" | "privateKeyPem" | "rootCaPem">;

/** The request body for a node's certificate, with the node's names only. */
export function nodeSigningBody({ csrPem, nodeId, role, clusterId }: ExternalRequest): unknown {
  const unit = organizationalUnits[role];
  return {
    hosts: role === "manager" ? [unit, nodeId, "swarm-ca"] : [unit, nodeId],
    certificate_request: csrPem,
    subject: { CN: nodeId, names: [{ OU: unit, O: clusterId }] },
  };
}

/**
 * Posts a body to the "sign" endpoint of a cfssl server, and returns the certificate (PEM) from its response without
 * checking it. Throws UNAVAILABLE when the server cannot be reached, DEADLINE_EXCEEDED after 6 s, FAILED_PRECONDITION
 * when it refuses or its response is malformed.
 */
export function askExternalCa(
  ca: Pick<ExternalCa, "url" | "caCert">,
  body: unknown,
  clientIdentity: ClientIdentity | undefined,
): Promise<string> {
  const text = JSON.stringify(body);
  const trusted = [clientIdentity?.rootCaPem ?? "", ca.caCert.toString()].filter(
    (pem) => pem !== "",
  );
  return new Promise((resolve, reject) => {
    const fail = (code: "UNAVAILABLE" | "DEADLINE_EXCEEDED" | "FAILED_PRECONDITION", why: string) =>
      reject(new ClusterError(code, `external CA ${ca.url}: ${why}`));
    const call = httpsRequest(
      ca.url,
      {
        ...dialOptions,
        method: "POST",
        headers: { "content-type": "application/json", "content-length": Buffer.byteLength(text) },
        ca: [...rootCertificates, ...trusted],
        ...(clientIdentity === undefined
          ? {}
          : { cert: clientIdentity.certificatePem, key: clientIdentity.privateKeyPem }),
        minVersion: "TLSv1.2",
        agent: false,
        signal: AbortSignal.timeout(timeoutMs),
      },
      (answer) => {
        const chunks: Buffer[] = [];
        let size = 0;
        answer.on("data", (chunk: Buffer) => {
          size += chunk.length;
          if (size > answerBytesMax) {
            fail("FAILED_PRECONDITION", `its answer is larger than ${answerBytesMax} bytes`);
            call.destroy();
          } else chunks.push(chunk);
        });
        answer.on("error", (error) => fail("UNAVAILABLE", errorMessage(error)));
        answer.on("end", () => {
          const parsed = readAnswer(answer.statusCode ?? 0, Buffer.concat(chunks).toString());
          if (typeof parsed === "string") resolve(parsed);
          else fail("FAILED_PRECONDITION", parsed.problem);
        });
      },
    );
    call.on("error", (error) => {
      if (error.name === "AbortError" || error.name === "TimeoutError") {
        fail("DEADLINE_EXCEEDED", `no answer within ${timeoutMs} ms`);
      } else fail("UNAVAILABLE", errorMessage(error));
    });
    call.end(text);
  });
}

/** Reads a response of cfssl: {"success":true,"result":{"certificate":"…"},"errors":[{"code":1,"message":"…"}]}. */
function readAnswer(status: number, text: string): string | { readonly problem: string } {
  let answer: unknown;
  try {
    answer = JSON.parse(text);
  } catch {
    return { problem: `it answered ${status} without JSON` };
  }
  const { success, result, errors } = fieldsOf(answer);
  if (success !== true) {
    const [first] = Array.isArray(errors) ? errors : [];
    const { message } = fieldsOf(first);
    return {
      problem: `it refused (${status}): ${typeof message === "string" ? message : "no reason given"}`,
    };
  }
  const { certificate } = fieldsOf(result);
  return typeof certificate === "string" && certificate !== ""
    ? certificate
    : { problem: "its answer has no certificate" };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};
}
