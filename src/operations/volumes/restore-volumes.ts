import { confirm, mayAsk } from "../../cli/input/confirm.ts";
import type { Session } from "../../cli/session.ts";
import { parseBackupChoice } from "../../cli/volume/backup-choice.ts";
import { invalid } from "../../project/values/values.ts";
import { nodeRefOf } from "../nodes/node-ref.ts";
import { listVolumes } from "../stacks/volume-calls.ts";
import { parseCopy } from "./remove-volumes.ts";
import { restoreAllLost } from "./restore-all.ts";
import {
  confirmRestores,
  type Restore,
  type RestoreOptions,
  startRestore,
} from "./restore-steps.ts";
import { withUndoHint } from "./undo-hint.ts";
import { waitForTransfer, waitForUsers } from "./wait-for-transfer.ts";

/** Runs `volume restore`. */
export async function restoreVolumes(
  session: Session,
  name: string | undefined,
  options: RestoreOptions,
): Promise<void> {
  const hasValidSelection = options.all ? name === undefined : name !== undefined;
  if (!hasValidSelection) {
    throw new Error("give either the name of a volume or --all");
  }
  if (options.into !== undefined && (options.all || !/^[a-zA-Z\d][\w.@-]*$/.test(options.into))) {
    throw invalid("--into", options.into, "the name of a volume, and no --all");
  }
  const copy = parseCopy(options.copy);
  const hasBackupFlag =
    options.at !== undefined || options.allowMetadataLoss || options.ignoreUnreadable;
  if (copy !== undefined && (!options.into || hasBackupFlag)) {
    throw invalid(
      "--copy",
      copy,
      "given together with --into, and without --at, --allow-metadata-loss or --ignore-unreadable",
    );
  }
  const at = options.at === undefined ? undefined : parseBackupChoice(options.at, session.now());
  if (options.node === "") throw invalid("--node", "", "a node's hostname or ID");
  const node = options.node && (await nodeRefOf(session, options.node));
  const allowMetadataLoss = options.allowMetadataLoss ? 1 : undefined;
  const partial = options.ignoreUnreadable ? 1 : undefined;
  const query = {
    at,
    node,
    alone: options.alone ? 1 : undefined,
    allowMetadataLoss,
    giveUpHost: options.giveUpHost ? 1 : undefined,
    partial,
  } as const;
  if (name === undefined) return await restoreAllLost(session, query, options);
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
async function confirmBackup(session: Session, requested: Restore, options: RestoreOptions) {
  const [restore = requested] = mayAsk(options)
    ? await confirmRestores(session, [requested], options, (_, step) => step())
    : [];
  return () => startRestore(session, restore, options);
}

// Like `confirmBackup`, for a stale copy. It asks only if the target exists.
async function confirmCopy(
  session: Session,
  { name, query: { node, alone, giveUpHost } }: Restore,
  copy: string,
  options: RestoreOptions,
) {
  const { into = name } = options;
  const volumes = mayAsk(options) ? await listVolumes(session, {}) : [];
  const target = volumes.find(({ ID }) => ID === into);
  if (target !== undefined) {
    const restarts = target.Users.length > 0 ? `; this restarts ${target.Users.join(", ")}` : "";
    session.print(`volume ${into} gets the data of copy ${copy} of volume ${name}${restarts}`);
    await confirm("Restore, and set the present data aside?", options);
  }
  return () =>
    session.client.clusterVolumes.restoreCopy(name, copy, into, { node, alone, giveUpHost });
}
