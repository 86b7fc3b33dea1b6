import { createPrivateKey, type KeyObject, sign, verify, type X509Certificate } from "node:crypto";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { must } from "../../base/assert.ts";
import { makeFolderDurably, renameDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { ClusterError, errnoCode } from "../../base/errors.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import { parsePeerSubject } from "../../rpc/roles.ts";
import { readCertificate, subjectOf } from "../x509/certificate.ts";
import { pemOf } from "../x509/pem.ts";
import { checkPrivate } from "./private-file.ts";
import { replaceNode } from "./replace-node.ts";

const certificateName = "swarm-node.crt";
const keyName = "swarm-node.key";
/**
 * The key of a certificate request. It is written before the request is sent, so that a crash never loses the
 * key of a certificate.
 */
const nextKeyName = "swarm-node.key.next";
const rootName = "swarm-root-ca.crt";

/**
 * Stores a node's certificate, private key and trusted roots, under Swarm's file names. With a passphrase,
 * the private key is encrypted (PKCS#8, AES-256-CBC); "" means no passphrase.
 */
export class KeyFile {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /**
   * Replaces the identity. After a crash, `load` returns either the old or the new one. Files have mode 0600.
   * If `identity` has the current private key, a key from `saveNextKey` is kept.
   */
  async save(
    identity: Pick<TlsIdentity, "certificatePem" | "privateKeyPem" | "rootCaPem">,
    passphrase = "",
  ): Promise<void> {
    await makeFolderDurably(this.#folder, 0o700);
    const keyPem = withPassphrase(identity.privateKeyPem, passphrase);
    await writeFileAtomic(this.#path(rootName), identity.rootCaPem, 0o600);
    const isNewKey = !(await this.#hasCertificateOf(identity.privateKeyPem));
    // A new key only replaces the old one after its certificate is written. `load` finishes that after a crash.
    await writeFileAtomic(this.#path(isNewKey ? nextKeyName : keyName), keyPem, 0o600);
    await writeFileAtomic(this.#path(certificateName), identity.certificatePem, 0o600);
    if (isNewKey) await this.#promoteNextKey();
  }

  /** Stores the key of a certificate request. `save` with its certificate makes it the current key. */
  async saveNextKey(privateKeyPem: string, passphrase = ""): Promise<void> {
    const keyPem = withPassphrase(privateKeyPem, passphrase);
    await writeFileAtomic(this.#path(nextKeyName), keyPem, 0o600);
  }

  /**
   * The key from `saveNextKey`, decrypted, if its certificate has not been saved. Undefined also when the key
   * is damaged, needs another passphrase, or can be read by other users of the host.
   */
  async loadNextKey(passphrases: readonly string[] = []): Promise<string | undefined> {
    const key = decryptKey(await this.#read(nextKeyName), passphrases);
    if (key === undefined || (await this.#hasCertificateOf(pemOf(key)))) return undefined;
    const isPrivate = await checkPrivate(this.#path(nextKeyName)).then(
      () => true,
      () => false,
    );
    return isPrivate ? pemOf(key) : undefined;
  }

  /**
   * Encrypts all keys with another passphrase, or decrypts them for "". Throws the errors of `load` with the old
   * passphrases.
   */
  async relock(passphrases: readonly string[], passphrase: string): Promise<void> {
    const identity = await this.load(passphrases);
    if (identity === undefined) return;
    const next = await this.loadNextKey(passphrases);
    await this.save(identity, passphrase);
    if (next !== undefined) await this.saveNextKey(next, passphrase);
    else await rm(this.#path(nextKeyName), { force: true });
  }

  /** Whether any private key is encrypted. */
  async isLocked(): Promise<boolean> {
    return (await this.#keyTexts()).some(isEncrypted);
  }

  /** Whether any private key is not encrypted. */
  async hasUnencryptedKey(): Promise<boolean> {
    return (await this.#keyTexts()).some((text) => !isEncrypted(text));
  }

  /**
   * The identity with its decrypted key; undefined when there is none. Throws DATA_LOSS when the files are damaged or
   * do not belong together, or when no passphrase opens the key; FAILED_PRECONDITION when other users of the host may
   * read the key.
   */
  async load(passphrases: readonly string[] = []): Promise<TlsIdentity | undefined> {
    const found = await this.#loadPublic();
    if (found === undefined) return undefined;
    const privateKeyPem = await this.#keyOf(found.certificate, passphrases);
    return { ...found.identity, privateKeyPem };
  }

  /** The identity with "" as its key, for a node whose key is encrypted. Throws the errors of `load`. */
  async loadLocked(): Promise<TlsIdentity | undefined> {
    return (await this.#loadPublic())?.identity;
  }

  /** Whether one of the passphrases opens the key. */
  async canDecrypt(passphrases: readonly string[]): Promise<boolean> {
    return decryptKey(await this.#read(keyName), passphrases) !== undefined;
  }

  /** Deletes the identity. */
  async remove(): Promise<void> {
    for (const name of [keyName, nextKeyName, certificateName, rootName]) {
      await rm(this.#path(name), { force: true });
    }
  }

  async #loadPublic(): Promise<
    { identity: TlsIdentity; certificate: X509Certificate } | undefined
  > {
    const certificatePem = await this.#read(certificateName);
    const rootCaPem = await this.#read(rootName);
    if (certificatePem === undefined || rootCaPem === undefined) return undefined;
    const chain = certificatesIn(certificatePem, this.#path(certificateName));
    const roots = certificatesIn(rootCaPem, this.#path(rootName));
    const certificate = must(chain[0], "a certificate");
    const subject = subjectOf(certificate);
    const clusterId = typeof subject.O === "string" ? subject.O : "";
    const peer = parsePeerSubject(subject, clusterId);
    if (peer instanceof Error) throw damagedCertificate(this.#path(certificateName), peer);
    for (const root of roots) {
      const isSelfIssued = root.checkIssued(root);
      if (isSelfIssued && !root.verify(root.publicKey)) {
        throw damagedCertificate(this.#path(rootName));
      }
    }
    const issuers = [...chain.slice(1), ...roots];
    if (!issuers.some((issuer) => isIssuedBy(certificate, issuer))) {
      throw dataLoss(
        `${this.#path(certificateName)} was not issued by the root in ${rootName}; put back the files that belong together`,
      );
    }
    const identity = { certificatePem, privateKeyPem: "", rootCaPem, clusterId, ...peer };
    return { identity, certificate };
  }

  async #keyOf(certificate: X509Certificate, passphrases: readonly string[]): Promise<string> {
    for (const name of [keyName, nextKeyName]) {
      const key = decryptKey(await this.#read(name), passphrases);
      if (key === undefined || !isKeyOf(certificate, key)) continue;
      await checkPrivate(this.#path(name));
      if (name === nextKeyName) await this.#promoteNextKey();
      return pemOf(key);
    }
    throw dataLoss(
      `${this.#path(keyName)} is missing, damaged or not the key of ${certificateName}; put back the files that belong together`,
    );
  }

  async #keyTexts(): Promise<string[]> {
    const texts = [await this.#read(keyName), await this.#read(nextKeyName)];
    return texts.filter((text) => text !== undefined);
  }

  /** Whether the stored certificate belongs to this key. */
  async #hasCertificateOf(privateKeyPem: string): Promise<boolean> {
    const pem = await this.#read(certificateName);
    if (pem === undefined) return false;
    try {
      return readCertificate(pem, certificateName).checkPrivateKey(createPrivateKey(privateKeyPem));
    } catch {
      return false; // the certificate is damaged
    }
  }

  async #promoteNextKey(): Promise<void> {
    await renameDurably(this.#path(nextKeyName), this.#path(keyName));
  }

  async #read(name: string): Promise<string | undefined> {
    try {
      return await readFile(this.#path(name), "utf8");
    } catch (error) {
      if (errnoCode(error) === "ENOENT") return undefined;
      throw dataLoss(`${this.#path(name)} cannot be read; put it back as it was`, error);
    }
  }

  #path(name: string): string {
    return join(this.#folder, name);
  }
}

function withPassphrase(keyPem: string, passphrase: string): string {
  if (passphrase === "") return keyPem;
  const format = { type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase } as const;
  return createPrivateKey(keyPem).export(format).toString();
}

function isEncrypted(keyPem: string): boolean {
  return keyPem.includes("BEGIN ENCRYPTED PRIVATE KEY");
}

// Undefined if the key is missing or damaged, or if no passphrase matches. The last two cannot be distinguished.
function decryptKey(keyPem: string | undefined, passphrases: readonly string[]) {
  if (keyPem === undefined) return undefined;
  for (const passphrase of isEncrypted(keyPem) ? passphrases : [""]) {
    try {
      return createPrivateKey(passphrase === "" ? keyPem : { key: keyPem, passphrase });
    } catch {
      // tries the next passphrase
    }
  }
  return undefined;
}

// Makes a test signature, because checkPrivateKey only compares public keys and would miss a damaged private key.
function isKeyOf(certificate: X509Certificate, key: KeyObject): boolean {
  if (!certificate.checkPrivateKey(key)) return false;
  const probe = Buffer.from("probe");
  return verify("sha256", probe, certificate.publicKey, sign("sha256", probe, key));
}

function certificatesIn(pem: string, path: string): X509Certificate[] {
  // Without any PEM block, parse the whole text, so that it is reported as damaged.
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [pem];
  try {
    return blocks.map((block) => readCertificate(block, path));
  } catch (error) {
    throw damagedCertificate(path, error);
  }
}

function damagedCertificate(path: string, cause?: unknown): ClusterError {
  return dataLoss(`${path} is damaged; put back a good copy`, cause);
}

function dataLoss(text: string, cause?: unknown): ClusterError {
  return new ClusterError("DATA_LOSS", `${text}, or ${replaceNode}`, { cause });
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}
