import { existsSync } from "node:fs";
import { mkdir, readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { removeDurably } from "../../base/atomic-file.ts";
import { contextsPath } from "../../client/connection/contexts.ts";
import type { Session } from "../session.ts";
import { backup } from "../swarm/swarm-backup.ts";
import { callWithTimeout } from "./examine-hosts.ts";

// A backup beside its key gives away all secrets and the CA, so both last only as long as the upgrade.

/** Writes a backup of the swarm and its key to this machine. */
export async function writeUpgradeBackup(session: Session): Promise<void> {
  await mkdir(backupFolder(), { recursive: true, mode: 0o700 });
  const { ID } = await callWithTimeout(session.client.swarm.inspect);
  // Such as "20260301T143000Z".
  const time = new Date(session.now()).toISOString().replace(/[-:]|\.\d+/g, "");
  const stem = join(backupFolder(), prefixOf(ID) + time);
  await backup(session, `${stem}.backup`, { keyFile: `${stem}.key` });
  session.print("Both files are deleted when all nodes are upgraded and ready.");
}

/** Deletes the backups and keys of all attempts to upgrade this swarm if `isComplete`, and says what it did. */
export async function settleUpgradeBackups(session: Session, isComplete: boolean): Promise<void> {
  const folder = backupFolder();
  if (!existsSync(folder)) return;
  const { ID } = await callWithTimeout(session.client.swarm.inspect);
  const names = upgradeBackupFiles(await readdir(folder), ID);
  if (names.length === 0) return;
  if (!isComplete)
    return session.print(
      `The backup and its key stay in ${folder} until "skep node upgrade" finds all nodes upgraded and ready.`,
    );
  for (const name of names) await removeDurably(join(folder, name));
  session.print(`Deleted this upgrade's backup and its key from ${folder}.`);
}

/** Selects the files that `writeUpgradeBackup` wrote for this swarm. */
export function upgradeBackupFiles(names: readonly string[], swarmId: string): string[] {
  const pattern = new RegExp(`^${prefixOf(swarmId)}\\d{8}T\\d{6}Z\\.(backup|key)$`);
  return names.filter((name) => pattern.test(name));
}

function prefixOf(swarmId: string): string {
  return `upgrade-${swarmId.replace(/\W/g, "").slice(0, 12)}-`;
}

function backupFolder(): string {
  return join(dirname(contextsPath(process.env)), "backups");
}
