import { access } from "node:fs/promises";

/** Whether this process can reach a path. With a `mode` of access(2), it must have that right too. */
export function exists(path: string, mode?: number): Promise<boolean> {
  return access(path, mode).then(
    () => true,
    () => false,
  );
}
