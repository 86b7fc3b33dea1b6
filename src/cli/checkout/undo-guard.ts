import type { Command } from "commander";
import type { ReleaseJson } from "../../api/wire/release.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { Finding } from "../../project/undo-checks/finding.ts";
import {
  manualChangeFindings,
  manualChangesSinceDeploy,
} from "../../project/undo-checks/manual-changes.ts";
import { foreignPrivateFiles } from "../../project/undo-checks/private-files.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { collect } from "../session.ts";
import type { CheckoutDeploy } from "./open-checkout.ts";

export interface GuardFlags extends ChangeGuardFlags {
  readonly dropFile?: readonly string[];
}

export function withDropFlag(command: Command): Command {
  return command.option(
    "--drop-file <path>",
    "remove an ignored file or folder that the cluster stores and this checkout lacks",
    collect,
  );
}

/** Detects which changes by other people a deploy from a checkout would undo. */
export interface UndoGuard {
  /** The `x-skep-on-undo` of the compose files. */
  readonly setting: OnUndo | undefined;
  readonly releases: readonly ReleaseJson[];
  /** False if nothing could be undone, in which case no dry run is needed. */
  readonly hasCandidates: boolean;
  /** The texts are whole sentences. */
  undoneBy(planned: ReleaseJson): Finding[];
}

export function undoGuard(
  { checkout, releases, findings }: CheckoutDeploy,
  model: StackModel,
): UndoGuard {
  const changes = manualChangesSinceDeploy(releases);
  // Secrets and configs that another checkout made from git-ignored files. `list` is "Secrets" or "Configs".
  const files = foreignPrivateFiles(checkout, model, releases);
  return {
    setting: model.onUndo,
    releases,
    hasCandidates: findings.length + changes.length + files.length > 0,
    undoneBy(planned) {
      const replaced = files.filter(({ list, name }) =>
        planned[list].some(({ Name, Outcome }) => Name === name && Outcome === "changed"),
      );
      const undone = [
        ...findings,
        ...manualChangeFindings(changes, planned),
        ...replaced.map(({ finding }) => finding),
      ];
      const byText = new Map(undone.map((finding) => [finding.text, finding]));
      return [...byText].map(([text, finding]) => ({ ...finding, text: `this deploy ${text}` }));
    },
  };
}
