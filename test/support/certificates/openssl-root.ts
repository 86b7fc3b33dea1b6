import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RootCaPem } from "../../../src/ca/issuing/root-ca.ts";
import { tempFolder } from "../folders.ts";

/** Kinds of keys, as arguments of openssl's `-newkey`. */
export const opensslKeys = {
  p256: ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
  p384: ["ec", "-pkeyopt", "ec_paramgen_curve:P-384"],
  p521: ["ec", "-pkeyopt", "ec_paramgen_curve:P-521"],
  rsa2048: ["rsa:2048"],
  rsa1024: ["rsa:1024"],
  ed25519: ["ed25519"],
} as const;

export interface OpensslRootOptions {
  readonly key?: keyof typeof opensslKeys;
  readonly subject?: string;
  /** Days until the certificate expires; negative for an expired one. */
  readonly days?: number;
  /** Extensions as `name=value`; those of a CA by default. */
  readonly extensions?: readonly string[];
}

/** A self-signed certificate that openssl creates, as a user would do it. */
export function opensslRoot(options: OpensslRootOptions = {}): RootCaPem {
  const { key = "p256", subject = "/CN=corporate", days = 30 } = options;
  const { extensions = ["basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign"] } = options;
  const folder = tempFolder("openssl");
  const extra = extensions.flatMap((text) => ["-addext", text]);
  const args = ["req", "-x509", "-newkey", ...opensslKeys[key], "-nodes", "-keyout", "k"];
  // Without a separate configuration openssl would add the extensions of the system's configuration.
  writeFileSync(join(folder, "c"), "[req]\ndistinguished_name=dn\n[dn]\n");
  const all = [...args, "-config", "c", "-out", "c.pem", "-subj", subject, ...extra];
  openssl(folder, ...all, ...["-days", String(days)]);
  return {
    certificatePem: readFileSync(join(folder, "c.pem"), "utf8"),
    privateKeyPem: readFileSync(join(folder, "k"), "utf8"),
  };
}

/** Verifies the chain with openssl. The result is openssl's message if the chain does not lead to one of the roots. */
export function opensslVerify(
  chain: readonly string[],
  roots: string,
  atMs: number = Date.now(),
): string {
  const [leaf = "", ...others] = chain;
  const folder = tempFolder("openssl");
  writeFileSync(join(folder, "leaf"), leaf);
  writeFileSync(join(folder, "roots"), roots);
  writeFileSync(join(folder, "others"), others.join(""));
  const untrusted = others.length > 0 ? ["-untrusted", "others"] : [];
  const time = ["-attime", String(Math.floor(atMs / 1000))];
  try {
    openssl(folder, "verify", ...time, "-CAfile", "roots", ...untrusted, "leaf");
    return "OK";
  } catch (error) {
    return String(error);
  }
}

function openssl(cwd: string, ...args: string[]): void {
  execFileSync("openssl", args, { cwd, stdio: "pipe" });
}
