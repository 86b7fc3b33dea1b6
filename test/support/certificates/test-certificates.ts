import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TlsIdentity } from "../../../src/rpc/credentials.ts";
import { type NodeRoleName, organizationalUnits } from "../../../src/rpc/roles.ts";
import { tempFolder } from "../folders.ts";
import { opensslKeys } from "./openssl-root.ts";

/** The root of a test cluster, which creates identities by the openssl program. */
export class TestCa {
  readonly clusterId: string;
  readonly rootPem: string;
  readonly #folder = tempFolder("test-ca");

  constructor(clusterId: string) {
    this.clusterId = clusterId;
    this.#openssl(
      "req",
      "-x509",
      ...newKey("root"),
      "-out",
      "root.crt",
      "-days",
      "2",
      "-subj",
      "/CN=swarm-ca",
    );
    this.rootPem = this.#read("root.crt");
  }

  /** The root's private key, for external CAs. */
  get rootKeyPem(): string {
    return this.#read("root.key");
  }

  /** `addresses` are IP addresses in the certificate, for clients that verify them. */
  identity(
    nodeId: string,
    role: NodeRoleName,
    clusterId: string = this.clusterId,
    addresses: readonly string[] = [],
  ): TlsIdentity {
    const subject = `/O=${clusterId}/OU=${organizationalUnits[role]}/CN=${nodeId}`;
    this.#openssl("req", ...newKey(nodeId), "-out", `${nodeId}.csr`, "-subj", subject);
    const names = addresses.map((address) => `IP:${address}`).join(",");
    const extensions = names === "" ? "" : `subjectAltName=${names}\n`;
    writeFileSync(join(this.#folder, "ext"), `basicConstraints=CA:FALSE\n${extensions}`);
    this.#openssl(
      ...["x509", "-req", "-in", `${nodeId}.csr`, "-CA", "root.crt", "-CAkey", "root.key"],
      ...["-CAcreateserial", "-days", "2", "-extfile", "ext", "-out", `${nodeId}.crt`],
    );
    return {
      certificatePem: this.#read(`${nodeId}.crt`),
      privateKeyPem: this.#read(`${nodeId}.key`),
      rootCaPem: this.rootPem,
      nodeId,
      role,
      clusterId: this.clusterId,
    };
  }

  #openssl(...args: string[]): void {
    execFileSync("openssl", args, { cwd: this.#folder, stdio: ["ignore", "ignore", "pipe"] });
  }

  #read(name: string): string {
    return readFileSync(join(this.#folder, name), "utf8");
  }
}

function newKey(name: string): string[] {
  return ["-newkey", ...opensslKeys.p256, "-nodes", "-keyout", `${name}.key`];
}
