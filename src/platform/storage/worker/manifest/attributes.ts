import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { statfs } from "node:fs/promises";

// Which extended attributes are part of a volume's data.

/**
 * XFS lists each POSIX ACL under a second name. There, setting or removing the alias changes the ACL itself. On other
 * file systems it is a plain attribute, which becomes outdated.
 */
export const xfsAclAliases = ["trusted.SGI_ACL_FILE", "trusted.SGI_ACL_DEFAULT"];

export const accessAcl = "system.posix_acl_access";
export const defaultAcl = "system.posix_acl_default";

/** The attributes of one kind of file system, and the labels that a host's security modules assign by themselves. */
const local = /^(system\.|btrfs\.|trusted\.SGI_ACL_|security\.(selinux$|ima$|evm$|SMACK64))/;

const fileSystemsByMagic: Readonly<Record<number, FileSystem>> = {
  [0xef53]: "ext4",
  [0x58465342]: "xfs",
  [0x9123683e]: "btrfs",
};

/** 128 bits in Base64. */
const digestLength = 22;

/** The file systems that have attributes or limits of their own. */
export type FileSystem = "ext4" | "xfs" | "btrfs" | "other";

/** Whether every copy of a file must have this attribute, on any host. */
export function isPortable(name: string): boolean {
  return name === accessAcl || name === defaultAcl || !local.test(name);
}

/** Whether the bytes of a name, given as Latin-1, are valid UTF-8. */
export function isUtf8Name(name: string): boolean {
  return !/[\x80-\xff]/.test(name) || isUtf8(Buffer.from(name, "latin1"));
}

export function digestOf(value: Buffer): string {
  return createHash("sha256").update(value).digest("base64").slice(0, digestLength);
}

/** The name of an attribute in messages. */
export function attributeTitle(name: string): string {
  if (name === accessAcl) return "ACL";
  if (name === defaultAcl) return "default ACL";
  return name === "security.capability" ? "capability set" : `extended attribute ${name}`;
}

export async function fileSystemOf(folder: string): Promise<FileSystem> {
  const { type } = await statfs(folder, { bigint: true });
  return fileSystemOfType(type);
}

/** `type` is from statfs(2). */
export function fileSystemOfType(type: number | bigint): FileSystem {
  return fileSystemsByMagic[Number(BigInt.asUintN(32, BigInt(type)))] ?? "other";
}
