import { existsSync } from "node:fs";
import { access, stat, unlink } from "node:fs/promises";
import type { Command } from "commander";
import { backupKeyHeader } from "../../api/wire/swarm-backup.ts";
import { removeDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { ClusterError, errnoCode } from "../../base/errors.ts";
import { checkFlagFile } from "../../base/flag-file.ts";
import type { OpenSession, Session } from "../session.ts";

interface BackupOptions {
  keyFile?: string;
  stale?: boolean;
}

/** Adds `skep swarm backup`. */
export function addBackupCommand(swarm: Command, open: OpenSession): void {
  swarm
    .command("backup")
    .description("Write the state of the swarm to an encrypted file")
    .argument("<file>", "backup file to create")
    .option("--key-file <file>", "write the key of the backup to this file instead of printing it")
    .option("--stale", "back up what this manager knows, when the swarm has no leader")
    .action(async (file: string, options: BackupOptions) => backup(open(), file, options));
}

/** Runs `swarm backup`. */
export async function backup(
  session: Session,
  file: string,
  options: BackupOptions,
): Promise<void> {
  await mustNotExist("<file>", file);
  if (options.keyFile !== undefined) await mustNotExist("--key-file", options.keyFile);
  const query = { stale: options.stale === true ? 1 : undefined };
  const response = await session.client.swarm.backUp(query);
  const key = String(response.headers[backupKeyHeader.toLowerCase()] ?? "");
  // The key is written first, because the backup is useless without it.
  if (options.keyFile !== undefined) await writeFileAtomic(options.keyFile, `${key}\n`, 0o600);
  try {
    await writeFileAtomic(file, response, 0o600);
  } catch (error) {
    // The backup is in place if only the sync of its folder has failed. It must not stay without its key.
    if (existsSync(file)) await removeDurably(file);
    if (options.keyFile !== undefined) await unlink(options.keyFile);
    throw error;
  }
  session.print(`Wrote ${file} (${(await stat(file)).size} bytes).`);
  if (options.keyFile !== undefined) {
    session.print(`The key is in ${options.keyFile}. Store it apart from the backup.`);
    return;
  }
  session.print(
    "\nRestoring the backup requires this key, which is stored nowhere else. Keep it apart from",
  );
  session.print(`the backup file:\n\n    ${key}\n`);
}

async function mustNotExist(flag: string, path: string): Promise<void> {
  try {
    await access(path);
  } catch (error) {
    if (errnoCode(error) === "ENOENT") return await checkFlagFile(flag, path, "written");
    throw error;
  }
  throw new ClusterError("ALREADY_EXISTS", `${path} already exists; choose another file name`);
}
