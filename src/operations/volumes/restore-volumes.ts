import { mayAsk } from "../guard/choose-action.ts";
import { notice, type OperationSession } from "../session.ts";
import { listVolumes } from "../stacks/volume-calls.ts";
import {
  confirmRestores,
  type Restore,
  type RestoreOptions,
  restoreQuestion,
  startRestore,
} from "./restore-steps.ts";
import { withUndoHint } from "./undo-hint.ts";
import { waitForTransfer, waitForUsers } from "./wait-for-transfer.ts";

/** Returns a volume to a backup, or to a stale copy. Its present data is set aside. */
export async function restoreVolume(
  session: OperationSession,
  { name, query }: Restore,
  options: RestoreOptions,
): Promise<void> {
  const { copy } = options;
  const start = await (copy === undefined
    ? confirmBackup(session, { name, query }, options)
    : confirmCopy(session, { name, query }, copy, options));
  let users: string[] = [];
  await withUndoHint(session, options.into ?? name, options, async () => {
    if (session.interrupted.aborted) throw new Error(`volume ${name} was not restored`);
    const started = await start();
    if (options.detach !== true) users = await waitForTransfer(session, started, options);
  });
  await waitForUsers(session, users, options);
}

// Resolves with the function that starts the restore.
async function confirmBackup(
  session: OperationSession,
  requested: Restore,
  options: RestoreOptions,
) {
  const [restore = requested] = mayAsk(session, options)
    ? await confirmRestores(session, [requested], options, (_, step) => step())
    : [];
  return () => startRestore(session, restore, options);
}

// Like `confirmBackup`, for a stale copy. It asks only if the target exists.
async function confirmCopy(
  session: OperationSession,
  { name, query: { node, alone, giveUpHost } }: Restore,
  copy: string,
  options: RestoreOptions,
) {
  const { into = name } = options;
  const volumes = mayAsk(session, options) ? await listVolumes(session, {}) : [];
  const target = volumes.find(({ ID }) => ID === into);
  if (target !== undefined) {
    const restarts = target.Users.length > 0 ? `; this restarts ${target.Users.join(", ")}` : "";
    session.emit(
      notice(`volume ${into} gets the data of copy ${copy} of volume ${name}${restarts}`),
    );
    await session.confirm?.(restoreQuestion);
  }
  return () =>
    session.client.clusterVolumes.restoreCopy(name, copy, into, { node, alone, giveUpHost });
}
