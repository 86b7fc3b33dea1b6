import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { exists, isMissing } from "../../base/exists.ts";
import type { ContainerPaths, FolderLayout } from "../container-paths.ts";
import { Container } from "./container.ts";
import { type ContainerRecord, readStored } from "./container-record.ts";
import { isAlive } from "./process-identity.ts";

/** The containers that a previous daemon process left in the data root. */
export interface FoundContainers {
  readonly containers: readonly Container[];
  /** Ids of containers whose creation or removal was interrupted. They must be removed. */
  readonly incomplete: readonly string[];
  /**
   * Ids of containers with an unreadable spec or state file. Their processes must be killed, but their files are kept.
   */
  readonly damaged: readonly string[];
}

/** Reads the containers from disk. Exits since then have yet to be recorded with `recordExit`. */
export async function readContainers(layout: FolderLayout): Promise<FoundContainers> {
  const [data, bundles, runcStates] = await Promise.all(
    [layout.containers, layout.bundles, layout.runcRoot].map((folder) => readdir(folder)),
  );
  const containers: Container[] = [];
  const incomplete: string[] = [];
  const damaged: string[] = [];
  for (const id of new Set([...(data ?? []), ...(bundles ?? []), ...(runcStates ?? [])])) {
    const folders = layout.container(id);
    const { spec, record } = await readStored(folders);
    // The spec is missing, unreadable, or that of another container.
    if (spec?.id !== id) {
      if (await mayHaveData(folders)) damaged.push(id);
      else incomplete.push(id);
      continue;
    }
    if (record === undefined) damaged.push(id);
    const current = await (record ? currentRecord(folders, record) : placeholderRecord(folders));
    containers.push(new Container(spec, folders, current));
  }
  return { containers, incomplete, damaged };
}

// The spec and state files are written before the program runs, and deleted first on removal. If both are missing, the
// container has no data worth keeping.
async function mayHaveData({ spec, state, upper }: ContainerPaths): Promise<boolean> {
  return !(await isMissing(upper)) && !((await isMissing(spec)) && (await isMissing(state)));
}

// Replaces an unreadable state file. It has no pid, so the container is later recorded as exited with an unknown code.
async function placeholderRecord(folders: ContainerPaths): Promise<ContainerRecord> {
  const createdAtMs = Math.round((await stat(folders.spec)).mtimeMs);
  const process = { pid: 0, startTicks: "" };
  return { createdAtMs, process, conmon: undefined, startedAtMs: 0, exit: undefined };
}

async function currentRecord(
  folders: ContainerPaths,
  record: ContainerRecord,
): Promise<ContainerRecord> {
  if (record.exit !== undefined || !(await isAlive(record.process))) return record;
  // The previous daemon may have died between starting the container and recording that. exec.fifo exists until the
  // start.
  const awaitsStart = await exists(join(folders.runcState, "exec.fifo"));
  const hasUnrecordedStart = record.startedAtMs === 0 && !awaitsStart;
  const startedAtMs = hasUnrecordedStart ? record.createdAtMs : record.startedAtMs;
  return { ...record, startedAtMs };
}
