import { lstatSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { errorMessage } from "../../base/errors.ts";
import { silentLogger } from "../../base/log.ts";
import type { AppDeps } from "../../rest/app.ts";
import { badOption } from "../config/option-checks.ts";
import { followAccessFile } from "./access-file.ts";
import { type AuditLogDeps, auditLog } from "./audit-log.ts";

/** The paths of the access file and the audit log. Each feature is off without its path. */
export interface AccessOptions {
  readonly accessFile: string | undefined;
  readonly auditLog: string | undefined;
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
  return { accessFile, auditLog: log ?? (accessFile && join(dataRoot, "audit.log")) };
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

/** Creates the parts that the options turn on. */
export function openAccess(
  options: AccessOptions,
  deps: AuditLogDeps,
): Pick<AppDeps, "readPolicy" | "audit"> {
  return {
    readPolicy: options.accessFile ? followAccessFile(options.accessFile, deps.log) : undefined,
    audit: options.auditLog ? auditLog(options.auditLog, deps) : undefined,
  };
}
