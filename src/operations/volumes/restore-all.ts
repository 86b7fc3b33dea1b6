import type { TransferStartedJson } from "../../api/wire/cluster-volume.ts";
import { errorMessage } from "../../base/errors.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { invalid } from "../../project/values/values.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import { hostPathDatabaseTexts, lostVolumesInOrder, noBackupText } from "./lost-volumes.ts";
import {
  type Attempt,
  confirmRestores,
  type Restore,
  type RestoreOptions,
  startRestore,
} from "./restore-steps.ts";
import { waitForTransfer, waitForUsers } from "./wait-for-transfer.ts";

/** Restores every volume whose node or data is gone. Continues past failures, and throws all errors at the end. */
export async function restoreAllLost(
  session: OperationSession,
  query: Restore["query"],
  options: RestoreOptions,
): Promise<void> {
  // `at` is now either an RFC 3339 time, which has colons, or a backup ID.
  if (query.at !== undefined && !query.at.includes(":")) {
    throw invalid("--at", query.at, "a time, because an ID names the backup of only one volume");
  }
  const lost = lostVolumesInOrder(
    await session.client.clusterVolumes.list(),
    query.giveUpHost === 1,
  );
  if (lost.length === 0 && options.quiet !== true) {
    session.emit(notice("no volume needs a restore: none is unreachable or lost"));
  }
  for (const text of hostPathDatabaseTexts(await session.client.services.list()))
    session.emit(warning(escapeControl(text)));
  const problems: string[] = [];
  const attempt: Attempt = (name, step) =>
    step().catch((error: unknown) => {
      const volume = hasReason(error, "no-backup") && lost.find(({ ID }) => ID === name);
      const reason = errorMessage(error);
      if (!volume) problems.push(errorMessage(error));
      else if (volume.Users.length > 0) problems.push(noBackupText(volume, reason));
      else session.emit(warning(escapeControl(noBackupText(volume, reason))));
    });
  const requested = lost.map(({ ID }) => ({ name: ID, query }));
  const restores = await confirmRestores(session, requested, options, attempt);
  const isInUse = ({ name }: Restore) =>
    lost.some(({ ID, Users }) => ID === name && Users.length > 0);
  const users: string[] = [];
  // The unused volumes wait, so that they take neither bandwidth nor disk space from the others.
  for (const batch of [restores.filter(isInUse), restores.filter((it) => !isInUse(it))])
    users.push(...(await restoreTogether(session, batch, options, attempt)));
  // A service may need several of the volumes, so it is awaited only after the last one.
  await waitForUsers(session, users, options);
  if (problems.length > 0) throw new Error([...new Set(problems)].join("\n"));
}

// Starts all restores before it waits for any, so that the nodes work in parallel. The leader queues those of one node in
// this order. Resolves with the users of the restored volumes.
async function restoreTogether(
  session: OperationSession,
  restores: readonly Restore[],
  options: RestoreOptions,
  attempt: Attempt,
): Promise<string[]> {
  const transfers = new Map<string, TransferStartedJson>();
  for (const restore of restores) {
    await attempt(restore.name, async () => {
      if (session.interrupted.aborted) throw new Error(`volume ${restore.name} was not restored`);
      transfers.set(restore.name, await startRestore(session, restore, options));
    });
  }
  const users: string[] = [];
  for (const [name, started] of options.detach === true ? [] : transfers) {
    await attempt(name, async () => {
      users.push(...(await waitForTransfer(session, started, options)));
    });
    if (session.interrupted.aborted) break;
  }
  return users;
}
