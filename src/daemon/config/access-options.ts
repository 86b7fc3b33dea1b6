import { lstatSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { errorMessage, invalidArgument } from "../../base/errors.ts";
import { silentLogger } from "../../base/log.ts";
import { followAccessFile } from "./access-file.ts";
import { badOption } from "./option-checks.ts";

/** The paths that concern rights. The audit log also begins with the swarm's first user. */
export interface AccessOptions {
  readonly accessFile: string | undefined;
  readonly auditLog: string | undefined;
  /** The home of the users' ssh account. Only the package names it, so no other daemon touches a host's account. */
  readonly sshHome: string | undefined;
}

/** Reads --access-file and --audit-log. A value that is no path is an error, so that it cannot turn roles off. */
export function readAccessOptions(
  values: ReadonlyMap<string, unknown>,
  dataRoot: string,
): AccessOptions {
  const pathOf = (name: string): string | undefined => {
    const value = values.get(name);
    if (value === undefined || (typeof value === "string" && isAbsolute(value))) return value;
    throw badOption(name, String(value), "an absolute path");
  };
  const [accessFile, log] = [pathOf("access-file"), pathOf("audit-log")];
  if (log !== undefined && lstatSync(log, { throwIfNoEntry: false })?.isFile() === false) {
    throw badOption("audit-log", log, "a regular file");
  }
  const sshHome = process.env["SKEP_SSH_HOME"] || undefined;
  // It becomes part of a command in authorized_keys.
  if (sshHome !== undefined && !/^\/[\w./-]+$/.test(sshHome))
    throw invalidArgument("SKEP_SSH_HOME must be an absolute path of letters, digits and _ . / -");
  return { accessFile, sshHome, auditLog: log ?? (accessFile && join(dataRoot, "audit.log")) };
}

/** A broken access file fails --validate, but not the start, because tasks and the unix socket do not depend on it. */
export function accessWarnings({ accessFile }: AccessOptions, validateOnly: boolean): string[] {
  try {
    if (accessFile !== undefined) followAccessFile(accessFile, silentLogger)();
    return [];
  } catch (error) {
    if (validateOnly) throw error;
    return [`option --access-file: all users with roles are refused: ${errorMessage(error)}`];
  }
}
