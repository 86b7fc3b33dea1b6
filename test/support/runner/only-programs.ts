// Makes a machine look as if it had only some programs, so that a test has the same result on a bare one.
import { spawnSync } from "node:child_process";
import { chmodSync, statSync, symlinkSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { tempFolder } from "../folders.ts";
import { programsOfGroup } from "./declared-programs.ts";
import { declaredVariable, systemFolders } from "./undeclared-calls.ts";

const hidePrograms = [
  "unshare",
  "--mount",
  "--propagation=slave",
  "test/support/runner/hide-programs",
];

/**
 * The words before a command whose PATH has only these programs. With `hides`, the others also vanish from the system's
 * folders, which stops absolute paths and children with a PATH of their own.
 */
export function withOnlyPrograms(names: readonly string[] | undefined, hides: boolean): string[] {
  if (names === undefined) return [];
  const folder = tempFolder("programs");
  chmodSync(folder, 0o755);
  for (const name of names) {
    const path = name === "node" ? process.execPath : findProgram(name);
    if (path !== undefined) symlinkSync(path, join(folder, name));
  }
  return [
    ...(hides ? [...hidePrograms, tempFolder("overlays"), folder] : []),
    ...["env", `PATH=${folder}`, `${declaredVariable}=${names.join(" ")}`],
  ];
}

/** It takes root, mount namespaces and overlayfs. */
export function canHidePrograms(): boolean {
  const [program = "", ...args] = withOnlyPrograms(programsOfGroup("essential"), true);
  return spawnSync(program, [...args, "true"]).status === 0;
}

export function findProgram(name: string): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), ...systemFolders];
  return folders.map((folder) => resolve(folder, name)).find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    const stats = statSync(path);
    return stats.isFile() && (stats.mode & 0o111) !== 0;
  } catch {
    return false;
  }
}
