import { access } from "node:fs/promises";
import { errnoCode } from "./errors.ts";

/** Whether a path exists and is accessible to this process. `mode` adds an access(2) permission check. */
export function exists(path: string, mode?: number): Promise<boolean> {
  return access(path, mode).then(
    () => true,
    () => false,
  );
}

/** Whether a path is certainly absent. Use it before deleting anything, since `exists` is also false after an I/O error. */
export function isMissing(path: string): Promise<boolean> {
  return access(path).then(
    () => false,
    (error: unknown) => ["ENOENT", "ENOTDIR"].includes(errnoCode(error) ?? ""),
  );
}
