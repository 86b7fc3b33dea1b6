import type { Command } from "commander";
import { failedPrecondition } from "../../base/errors.ts";
import { parseBoolean } from "../../project/values/values.ts";
import { readSecret } from "../input/read-secret.ts";
import type { OpenSession, Session } from "../session.ts";
import { updateSwarm } from "./swarm-settings.ts";

/** Adds `skep swarm unlock` and `unlock-key` */
export function addUnlockCommands(swarm: Command, open: OpenSession): void {
  swarm
    .command("unlock")
    .description("Unlock this manager after a restart, with a key that is typed or piped in")
    .action(async () => unlock(open(), () => readSecret("Enter unlock key: ")));
  swarm
    .command("unlock-key")
    .description("Show or replace the key that unlocks managers")
    .option("-q, --quiet", "print only the key")
    .option("--rotate", "replace the key; running managers no longer accept the old one")
    .action(async (options: { quiet?: boolean; rotate?: boolean }) => unlockKey(open(), options));
}

/** Unlocks this manager. `read` asks the user for the key, and is called only when the manager is locked. */
export async function unlock(session: Session, read: () => Promise<string>): Promise<void> {
  const { Swarm } = await session.client.system.info();
  if (Swarm.LocalNodeState === "inactive") {
    throw failedPrecondition("this node is not part of a swarm");
  }
  if (Swarm.LocalNodeState !== "locked") {
    throw failedPrecondition("swarm is not locked");
  }
  await session.client.swarm.unlock({ UnlockKey: await read() });
}

/** Parses `--autolock`, `--autolock=true` and `--autolock=false`. Throws INVALID_ARGUMENT for other values. */
export function parseAutolock(value: string | boolean): boolean {
  return parseBoolean("--autolock", String(value));
}

/** Prints the unlock key, and tells the user to store it. */
export async function printUnlockKey(session: Session): Promise<void> {
  const { UnlockKey } = await session.client.swarm.unlockKey();
  session.print(
    `\nA manager stays locked after a restart until you run 'skep swarm unlock' and enter this key:\n\n    ${UnlockKey}\n\nKeep it in a password manager: without it, a manager cannot be unlocked after a restart.`,
  );
}

async function unlockKey(
  session: Session,
  { quiet = false, rotate = false }: { quiet?: boolean; rotate?: boolean },
): Promise<void> {
  if (rotate) await rotateKey(session);
  const { UnlockKey } = await session.client.swarm.unlockKey();
  if (UnlockKey === "") throw failedPrecondition("no unlock key is set");
  if (quiet) {
    session.print(UnlockKey);
    return;
  }
  if (rotate) session.print("Successfully rotated manager unlock key.");
  await printUnlockKey(session);
}

async function rotateKey(session: Session): Promise<void> {
  const swarm = await session.client.swarm.inspect();
  if (!swarm.Spec.EncryptionConfig.AutoLockManagers) {
    throw failedPrecondition("cannot rotate because autolock is not turned on");
  }
  await updateSwarm(session, swarm, swarm.Spec, "unlock-key");
}
