import { nodeRefOf } from "../../operations/nodes/node-ref.ts";
import { restoreAllLost } from "../../operations/volumes/restore-all.ts";
import { restoreVolume } from "../../operations/volumes/restore-volumes.ts";
import { invalid } from "../../project/values/values.ts";
import type { Session, WaitFlags } from "../session.ts";
import { parseBackupChoice } from "./backup-choice.ts";
import { parseCopy } from "./remove-volumes.ts";

export interface RestoreFlags extends WaitFlags {
  readonly all?: boolean;
  readonly allowMetadataLoss?: boolean;
  readonly alone?: boolean;
  readonly at?: string;
  readonly copy?: string;
  readonly giveUpHost?: boolean;
  readonly ignoreUnreadable?: boolean;
  readonly into?: string;
  readonly node?: string;
  readonly yes?: boolean;
}

/** Runs `volume restore`. */
export async function restoreVolumes(
  session: Session,
  name: string | undefined,
  options: RestoreFlags,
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
  await restoreVolume(session, { name, query }, options);
}
