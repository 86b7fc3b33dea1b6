import type { Command } from "commander";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { type OnUndo, onUndoChoices } from "../../project/schema/decode-objects.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { openChanges, undoneByHand } from "../../project/undoing/by-hand.ts";
import { othersFiles } from "../../project/undoing/private-files.ts";
import { parseChoice } from "../../project/values/values.ts";
import { collect } from "../session.ts";
import type { Turn } from "./open-checkout.ts";

export interface GuardFlags {
  readonly onUndo?: OnUndo;
  readonly dropFile?: readonly string[];
}

/** Adds `--on-undo` and `--drop-file`. */
export function withGuardFlags(command: Command): Command {
  return withUndoFlag(withDropFlag(command));
}

export function withUndoFlag(command: Command): Command {
  return command.option(
    "--on-undo <action>",
    "ask, warn or refuse if it would undo the work of others (default: x-skep-on-undo, or else ask, which only warns without a terminal)",
    (text) => parseChoice("--on-undo", text, onUndoChoices),
  );
}

export function withDropFlag(command: Command): Command {
  return command.option(
    "--drop-file <path>",
    "remove an ignored file or folder that the cluster stores and this checkout lacks",
    collect,
  );
}

/** What a deploy from a checkout may undo of others, and what happens then. */
export interface UndoGuard {
  readonly onUndo: OnUndo;
  /** Without any, no dry run is needed. */
  readonly hasCandidates: boolean;
  undoneBy(planned: ReleaseJson): string[];
}

export function undoGuard(
  { checkout, releases, findings }: Turn,
  model: StackModel,
  flags: GuardFlags,
): UndoGuard {
  const [changes, files] = [openChanges(releases), othersFiles(checkout, model, releases)];
  return {
    onUndo: flags.onUndo ?? model.onUndo ?? "ask",
    hasCandidates: findings.length + changes.length + files.length > 0,
    undoneBy(planned) {
      const replaced = files.filter(({ list, name }) =>
        planned[list].some(({ Name, Outcome }) => Name === name && Outcome === "changed"),
      );
      const undone = [
        ...findings,
        ...undoneByHand(changes, planned),
        ...replaced.map(({ finding }) => finding),
      ];
      return [...new Set(undone.map(({ text }) => `this deploy ${text}`))];
    },
  };
}
