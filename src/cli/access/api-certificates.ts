import { spawnSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import { makeFolderDurably, syncAndRename, writeFileAtomic } from "../../base/atomic-file.ts";
import { backdateRoots } from "../../base/backdate-roots.ts";
import { ClusterError, errnoCode, failedPrecondition } from "../../base/errors.ts";
import { readKeyPair, validityProblem } from "../../base/tls-files.ts";

/** A certificate to issue, and the folder for it and its new key. */
interface CertificateRequest {
  readonly folder: string;
  readonly files: { readonly cert: string; readonly key: string };
  readonly name: string;
  readonly days: number;
  readonly extensions: readonly string[];
  /** Whether a key that is already in the folder is used instead of a new one. */
  readonly keepsKey?: boolean;
}

/** The CA's lifetime: 20 years. */
export const caDays = 7300;
const caFiles = { cert: "ca.pem", key: "ca-key.pem" };

/**
 * Creates the API's CA in `folder`, unless its certificate is there. Returns whether it did. An interrupted run leaves
 * at most the key, and the next one completes the CA with it.
 */
export async function ensureCa(folder: string): Promise<boolean> {
  if (existsSync(join(folder, caFiles.cert))) return false;
  const extensions = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"];
  const name = "Skep API CA";
  await issue({ folder, files: caFiles, name, days: caDays, extensions, keepsKey: true }, []);
  return true;
}

/** Writes server.pem and server-key.pem beside the CA, and replaces earlier ones. */
export async function issueServer(
  folder: string,
  hosts: readonly string[],
  days: number,
): Promise<void> {
  const names = hosts.map((host) => `${isIP(host) ? "IP" : "DNS"}:${host}`);
  const extensions = ["extendedKeyUsage=serverAuth", `subjectAltName=${names.join(",")}`];
  const files = { cert: "server.pem", key: "server-key.pem" };
  await issueWithCa(folder, { folder, files, name: "skepd", days, extensions });
}

/** Writes ca.pem, cert.pem and key.pem into `folder`, as DOCKER_CERT_PATH expects them. */
export async function issueClient(
  caFolder: string,
  folder: string,
  name: string,
  days: number,
): Promise<void> {
  const files = { cert: "cert.pem", key: "key.pem" };
  const existing = [...Object.values(files), caFiles.cert].find((file) =>
    existsSync(join(folder, file)),
  );
  if (existing !== undefined) {
    throw new ClusterError(
      "ALREADY_EXISTS",
      `${join(folder, existing)} already exists; name another folder with --out`,
    );
  }
  const ca = await issueWithCa(caFolder, {
    folder,
    files,
    name,
    days,
    extensions: ["extendedKeyUsage=clientAuth"],
  });
  await writeFileAtomic(join(folder, caFiles.cert), ca);
}

// Returns the CA's certificate.
async function issueWithCa(caFolder: string, request: CertificateRequest): Promise<string> {
  const [certPath, keyPath] = [join(caFolder, caFiles.cert), join(caFolder, caFiles.key)];
  if (!existsSync(certPath)) {
    throw new ClusterError(
      "NOT_FOUND",
      `${caFolder} has no CA that you may read; run "skep access server-cert" first, or name its folder with --dir`,
    );
  }
  const { cert } = readKeyPair(certPath, keyPath);
  const problem = validityProblem(cert, Date.now());
  if (problem !== undefined) {
    throw failedPrecondition(`the CA ${certPath} ${problem}; create a new one in another --dir`);
  }
  const extensions = [
    ...request.extensions,
    "basicConstraints=critical,CA:FALSE",
    "keyUsage=critical,digitalSignature",
    "authorityKeyIdentifier=keyid",
  ];
  await issue({ ...request, extensions }, ["-CA", certPath, "-CAkey", keyPath]);
  return cert;
}

// Works in a temporary folder, so that a failure leaves earlier files as they are. With empty `signerArgs`, the
// certificate is self-signed.
async function issue(
  { folder, files, name, days, extensions, keepsKey }: CertificateRequest,
  signerArgs: readonly string[],
): Promise<void> {
  await makeFolderDurably(folder);
  const tempFolder = mkdtempSync(join(folder, ".new-"));
  try {
    const isKeyKept = keepsKey && existsSync(join(folder, files.key));
    const keyPath = join(isKeyKept ? folder : tempFolder, files.key);
    const certPath = join(tempFolder, files.cert);
    if (!isKeyKept) {
      const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
      await writeFileAtomic(keyPath, privateKey.export({ type: "pkcs8", format: "pem" }), 0o600);
    }
    openssl([
      ...["req", "-x509", "-config", "/dev/null", "-utf8", "-subj", `/CN=${name}`, ...signerArgs],
      ...["-days", String(days), "-key", keyPath, "-passin", "pass:", "-out", certPath],
      ...["subjectKeyIdentifier=hash", ...extensions].flatMap((text) => ["-addext", text]),
    ]);
    if (signerArgs.length === 0) backdateCa(certPath, keyPath);
    // The key goes first: a CA's certificate without its key looks like the copy that other managers get.
    await syncAndRename(keyPath, join(folder, files.key));
    await syncAndRename(certPath, join(folder, files.cert));
  } finally {
    rmSync(tempFolder, { recursive: true, force: true });
  }
}

// The clock may be ahead. `openssl req` accepts a start date only from version 3.4, so the CA is signed a second time.
function backdateCa(certPath: string, keyPath: string): void {
  const backdated = backdateRoots(readFileSync(certPath, "utf8"));
  openssl(["x509", "-preserve_dates", "-key", keyPath, "-out", certPath], backdated);
}

function openssl(args: readonly string[], input = ""): void {
  const { status, stderr, error } = spawnSync("openssl", args, { encoding: "utf8", input });
  if (status === 0) return;
  const cause =
    errnoCode(error) === "ENOENT" ? "it is not installed" : (error?.message ?? stderr.trim());
  throw failedPrecondition(
    `cannot make the certificate with openssl, version 3 or later: ${cause}`,
  );
}
