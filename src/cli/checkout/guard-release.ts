import type { Command } from "commander";
import type { ReleaseCreatedJson } from "../../api/wire/release.ts";
import { type OnUndo, onUndoChoices } from "../../project/schema/decode-objects.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { openChanges, undoneByHand } from "../../project/undoing/by-hand.ts";
import { othersFiles } from "../../project/undoing/private-files.ts";
import { parseChoice } from "../../project/values/values.ts";
import { confirm } from "../input/confirm.ts";
import { collect, type Session } from "../session.ts";
import type { Turn } from "./open-checkout.ts";

export interface GuardFlags {
  readonly onUndo?: OnUndo;
  readonly yes?: boolean;
  readonly dropFile?: readonly string[];
  readonly dryRun?: boolean;
}

/** Adds `--on-undo`, `--yes` and `--drop-file`. */
export function withGuardFlags(command: Command): Command {
  return withDropFlag(command)
    .option(
      "--on-undo <action>",
      "ask, warn or refuse if it would undo the work of others (default: x-skep-on-undo, or else ask, which only warns without a terminal)",
      (text) => parseChoice("--on-undo", text, onUndoChoices),
    )
    .option("-y, --yes", "go on without a question");
}

export function withDropFlag(command: Command): Command {
  return command.option(
    "--drop-file <path>",
    "remove an ignored file or folder that the cluster keeps and this checkout lacks",
    collect,
  );
}

/**
 * Makes the release with `create`, and names what it undoes of others. In a terminal it first asks about that, and about
 * data that services would no longer find. Throws if that is refused, with nothing changed.
 */
export async function guardRelease(
  session: Session,
  { checkout, releases, findings, unusedDrops }: Turn,
  model: StackModel,
  flags: GuardFlags,
  create: (isDryRun: boolean) => Promise<ReleaseCreatedJson>,
): Promise<ReleaseCreatedJson> {
  for (const path of unusedDrops)
    session.warn(`--drop-file ${path}: no mounted folder or build keeps such a file`);
  const { onUndo = model.onUndo ?? "ask", dryRun = false } = flags;
  const [changes, files] = [openChanges(releases), othersFiles(checkout, model, releases)];
  const asks = !flags.yes && process.stdin.isTTY && process.stderr.isTTY;
  const mayStop =
    asks || (onUndo === "refuse" && findings.length + changes.length + files.length > 0);
  const first = await create(dryRun || mayStop);
  const { Release: planned, Unchanged, DataChanges: ofData = [] } = first;
  const replaced = files.filter(({ list, name }) =>
    planned[list].some(({ Name, Outcome }) => Name === name && Outcome === "changed"),
  );
  const undone = Unchanged
    ? []
    : [...findings, ...undoneByHand(changes, planned), ...replaced.map(({ finding }) => finding)];
  const lines = [...new Set(undone.map(({ text }) => `this deploy ${text}`))];
  if (lines.length > 0 && onUndo === "refuse" && !dryRun)
    throw new Error(
      [...lines, "nothing was deployed; if you mean it, add --on-undo warn"].join("\n"),
    );
  for (const line of lines) session.warn(line);
  if (dryRun || !mayStop) return first;
  for (const text of ofData) session.warn(text);
  if (ofData.length > 0 || (lines.length > 0 && onUndo === "ask"))
    await confirm("Deploy anyway?", flags);
  const created = await create(false);
  return { ...created, Warnings: created.Warnings.filter((text) => !ofData.includes(text)) };
}
