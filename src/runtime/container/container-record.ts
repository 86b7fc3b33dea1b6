import { readFile, realpath, rename, writeFile } from "node:fs/promises";
import type { ContainerSpec, ExitStatus } from "../container-spec.ts";
import type { IdMaps } from "../userns/id-map.ts";
import type { ContainerPaths } from "./container-paths.ts";
import type { ProcessIdentity } from "./process-identity.ts";

/** The spec as it is stored on disk, without the contents of secrets. */
export type StoredSpec = Omit<ContainerSpec, "files" | "secretEnv">;

export function withoutSecrets(spec: ContainerSpec): StoredSpec {
  const { files: _files, secretEnv: _variables, ...stored } = spec;
  return stored;
}

/** The state that a restarted daemon needs to take over a container. */
export interface ContainerRecord {
  readonly createdAtMs: number;
  readonly process: ProcessIdentity;
  readonly conmon: ProcessIdentity | undefined;
  /** 0 until the container is started. */
  readonly startedAtMs: number;
  readonly exit: ExitStatus | undefined;
  /** How many kills by the OOM killer have been reported; absent before the first. */
  readonly oomKills?: number;
  /** Absent for a process in the host's user namespace. */
  readonly idMaps?: IdMaps;
  /** Absent for an unconfined process. */
  readonly apparmorProfile?: string;
}

// Records are written without fsync: after a power loss no container runs, and one with a damaged record is removed.

/** Writes the spec without the contents of secrets. */
export async function writeSpec(folders: ContainerPaths, spec: ContainerSpec): Promise<void> {
  await replaceFile(folders.spec, JSON.stringify(withoutSecrets(spec)));
}

export async function writeRecord(folders: ContainerPaths, record: ContainerRecord): Promise<void> {
  await replaceFile(folders.state, JSON.stringify(record));
}

/** Reads what a previous daemon process stored. Undefined for an incomplete container. */
export async function readStored(
  folders: ContainerPaths,
): Promise<{ spec: StoredSpec; record: ContainerRecord } | undefined> {
  try {
    const spec: unknown = JSON.parse(await readFile(folders.spec, "utf8"));
    const record: unknown = JSON.parse(await readFile(folders.state, "utf8"));
    if (!isStoredSpec(spec) || !isRecord(record)) return undefined;
    return { spec: { ...spec, layerPaths: await realPaths(spec.layerPaths) }, record };
  } catch {
    return undefined;
  }
}

// The image store compares these paths to find the layers in use. They may have been stored with a symbolic link in
// them.
async function realPaths(paths: readonly string[]): Promise<string[]> {
  return await Promise.all(paths.map((path) => realpath(path).catch(() => path)));
}

function isStoredSpec(value: unknown): value is StoredSpec {
  return typeof value === "object" && value !== null && "id" in value && "labels" in value;
}

function isRecord(value: unknown): value is ContainerRecord {
  return (
    typeof value === "object" && value !== null && "process" in value && "startedAtMs" in value
  );
}

async function replaceFile(path: string, text: string): Promise<void> {
  const temporary = `${path}.tmp`;
  await writeFile(temporary, text, { mode: 0o600 });
  await rename(temporary, path);
}
