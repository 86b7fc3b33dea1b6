import { readFile } from "node:fs/promises";
import { uptime } from "node:os";
import { join } from "node:path";
import { removeDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import type {
  AliveMark,
  ManagerMachine,
} from "../../platform/backups/manager/auto-restore/downtime-recorder.ts";
import { loadBootId } from "./boot-id.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";

/** Undefined if the host's boots cannot be told apart. */
export async function openManagerMachine(
  isShuttingDown: () => boolean,
  { config, stateDir, random }: NodeRunnerDeps,
): Promise<ManagerMachine | undefined> {
  const bootId = await loadBootId(config.execRoot, random);
  if (bootId === undefined) return undefined;
  const path = join(stateDir.swarm, "manager-alive.json");
  return {
    bootId,
    isShuttingDown,
    uptimeMs: () => uptime() * 1000,
    async readMark() {
      const mark = JSON.parse(await readFile(path, "utf8")) as AliveMark;
      return Number.isFinite(mark.atMs) ? mark : undefined;
    },
    writeMark: (mark) => (mark ? writeFileAtomic(path, JSON.stringify(mark)) : removeDurably(path)),
  };
}
