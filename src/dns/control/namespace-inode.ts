import { statSync } from "node:fs";
import type { Sandbox } from "./resolver-state.ts";

/** The inode of the namespace that is mounted at the path; 0 if there is no such file. */
export function namespaceInode(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.ino ?? 0;
}

/** Whether the sandbox's namespace is still mounted. */
export function isMounted(sandbox: Sandbox): boolean {
  return (
    sandbox.namespaceInode !== 0 && namespaceInode(sandbox.namespacePath) === sandbox.namespaceInode
  );
}
