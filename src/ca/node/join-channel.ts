import { createSecureContext } from "node:tls";
import { ChannelCredentials, Client, Metadata, type ServiceError } from "@grpc/grpc-js";
import { must } from "../../base/assert.ts";
import { backdateRoots } from "../../base/backdate-roots.ts";
import { targetOf } from "../../rpc/connections.ts";
import { callerOptions } from "../../rpc/limits.ts";
import { serviceDefinition } from "../../rpc/load-proto.ts";
import { parsePeerSubject } from "../../rpc/roles.ts";
import { fromGrpcError } from "../../rpc/status.ts";

/** How a joining node, which has no certificate yet, verifies the manager that it calls. */
export type Trust =
  /** Not at all. The caller must verify the response itself, as it does for the root with the digest in the token. */
  | { readonly kind: "nobody" }
  /** The server must have a manager's certificate from this root. */
  | { readonly kind: "root"; readonly rootPem: string };

/**
 * Calls a method of NodeCa without a client certificate. Rejects with the ClusterError of the server or of
 * the connection.
 */
export async function callNodeCa<Request, Response>(
  address: string,
  trust: Trust,
  method: "GetRootCaCertificate" | "StartJoinProbe" | "IssueNodeCertificate",
  request: Request,
  deadlineMs: number,
): Promise<Response> {
  const definition = must(serviceDefinition("NodeCa")[method], `NodeCa.${method}`);
  const client = new Client(targetOf(address), credentialsOf(trust), {
    ...callerOptions,
    "grpc.enable_http_proxy": 0,
    "grpc.service_config_disable_resolution": 1,
    "grpc.use_local_subchannel_pool": 1,
    "grpc.ssl_target_name_override": "swarm-manager",
  });
  try {
    return await new Promise<Response>((resolve, reject) => {
      client.makeUnaryRequest(
        definition.path,
        definition.requestSerialize as (value: Request) => Buffer,
        definition.responseDeserialize as (bytes: Buffer) => Response,
        request,
        new Metadata(),
        { deadline: deadlineMs },
        (error: ServiceError | null, response?: Response) => {
          if (error !== null) reject(fromGrpcError(error, address));
          else resolve(response as Response);
        },
      );
    });
  } finally {
    client.close();
  }
}

function credentialsOf(trust: Trust): ChannelCredentials {
  if (trust.kind === "nobody") {
    const context = createSecureContext({ minVersion: "TLSv1.2" });
    return ChannelCredentials.createFromSecureContext(context, { rejectUnauthorized: false });
  }
  const context = createSecureContext({ ca: backdateRoots(trust.rootPem), minVersion: "TLSv1.2" });
  return ChannelCredentials.createFromSecureContext(context, {
    checkServerIdentity(_host, { subject }) {
      // The root belongs to a single cluster, so the cluster id need not be checked.
      const clusterId = typeof subject.O === "string" ? subject.O : "";
      const peer = parsePeerSubject(subject, clusterId);
      if (peer instanceof Error) return peer;
      return peer.role === "manager" ? undefined : new Error(`${peer.nodeId} is not a manager`);
    },
  });
}
