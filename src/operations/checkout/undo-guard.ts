import type { ReleaseCreatedJson, ReleaseJson } from "../../api/wire/release.ts";
import { lastOfEach } from "../../base/lists.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { Finding } from "../../project/undo-checks/finding.ts";
import {
  manualChangeFindings,
  manualChangesSinceDeploy,
} from "../../project/undo-checks/manual-changes.ts";

/** Detects which changes by other people a deploy would undo. */
export interface UndoGuard {
  /** The `x-skep-on-undo` of the compose files. */
  readonly setting: OnUndo | undefined;
  readonly releases: readonly ReleaseJson[];
  /** False if nothing could be undone, in which case no dry run is needed. */
  readonly hasCandidates: boolean;
  /** The texts are whole sentences. */
  undoneBy(planned: ReleaseCreatedJson): Finding[];
}

export function undoGuard(
  releases: readonly ReleaseJson[],
  findings: readonly Finding[],
  model: StackModel,
): UndoGuard {
  const changes = manualChangesSinceDeploy(releases);
  return {
    setting: model.onUndo,
    releases,
    hasCandidates: findings.length + changes.length > 0,
    undoneBy({ Release, Unchanged }) {
      const applies = ({ object }: Finding) =>
        !object ||
        Release[object.list].some(
          ({ Name, Outcome }) => Name === object.name && Outcome !== "unchanged",
        );
      // A deploy that changes no service still records its env files, for those that it skips.
      const undone = Unchanged
        ? findings.filter(({ kind, object }) => kind === "values" && !object)
        : [...findings.filter(applies), ...manualChangeFindings(changes, Release)];
      return lastOfEach(undone, ({ name, text }) => name ?? text).map((finding) => ({
        ...finding,
        text: `this deploy ${finding.text}`,
      }));
    },
  };
}
