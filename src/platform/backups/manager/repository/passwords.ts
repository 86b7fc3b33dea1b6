import { scrypt } from "node:crypto";
import { backupKeyText } from "../../../../manager/recovery/backup-key.ts";

// Anyone who can open a restic repository can read all of it, and a cluster backup contains the CA key. So nodes get a
// separate password, and cluster backups are encrypted a second time. Both secrets are derived from the user's password
// with scrypt, so a node cannot brute-force it any faster than through restic's own keys. Changing these parameters
// would break existing repositories.
const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 64 * 1024 * 1024 };

// The characters that Go treats as whitespace, as UTF-8 bytes decoded as Latin-1.
const space = String.raw`(?:[\t-\r ]|\xc2[\x85\xa0]|\xe1\x9a\x80|\xe2\x80[\x80-\x8a\xa8\xa9\xaf]|\xe2\x81\x9f|\xe3\x80\x80)`;
const spaceFirst = new RegExp(`^${space}`);
const spaceLast = new RegExp(`${space}$`);
const spaceBytesMax = 3;
const utf8Bom = "\xef\xbb\xbf";

/** Reads a password file as restic does: handles a byte order mark and trims whitespace. The file may be binary. */
export function passwordOf(file: Uint8Array): Buffer {
  const firstBytes = Buffer.from(file.subarray(0, 2)).toString("hex");
  const utf16 = { fffe: "utf-16le", feff: "utf-16be" }[firstBytes];
  const bytes = Buffer.from(
    utf16 === undefined ? file : Buffer.from(new TextDecoder(utf16).decode(file)),
  );
  const text = bytes.toString("latin1");
  const lengthOf = (pattern: RegExp, part: string): number => pattern.exec(part)?.[0].length ?? 0;
  let start = text.startsWith(utf8Bom) ? utf8Bom.length : 0;
  let end = text.length;
  const leadingSpaceBytes = () => lengthOf(spaceFirst, text.slice(start, start + spaceBytesMax));
  const trailingSpaceBytes = () =>
    lengthOf(spaceLast, text.slice(Math.max(start, end - spaceBytesMax), end));
  while (leadingSpaceBytes() > 0) start += leadingSpaceBytes();
  while (trailingSpaceBytes() > 0) end -= trailingSpaceBytes();
  return bytes.subarray(start, end);
}

/** The password with which nodes open the repository. */
export async function nodePassword(
  passwordFile: Uint8Array,
  repositoryId: string,
): Promise<string> {
  return (await derive(passwordFile, `skep nodes ${repositoryId}`)).toString("hex");
}

/** The key of a cluster's backups. It does not depend on the repository, so `restic copy` keeps them usable. */
export async function clusterBackupKey(
  passwordFile: Uint8Array,
  clusterId: string,
): Promise<string> {
  return backupKeyText(await derive(passwordFile, `skep cluster ${clusterId}`));
}

function derive(passwordFile: Uint8Array, salt: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(passwordOf(passwordFile), salt, 32, cost, (error, key) =>
      error ? reject(error) : resolve(key),
    );
  });
}
