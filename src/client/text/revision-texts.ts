import { summaryKeysOf } from "../../api/specs/compose-key.ts";
import type { RevisionJson } from "../../api/wire/revision.ts";

const changesShownMax = 4;

/** How a revision came about, such as "release 7: image, environment.MODE". */
export function describeRevision(revision: RevisionJson): string {
  const { Number: number, Release, Cause, Restores, Changes } = revision;
  const target = Restores > 0 ? ` to ${Restores}` : "";
  const causes = {
    update: number === 1 ? "created" : "",
    rollback: `rollback${target}`,
    "automatic-rollback": `automatic rollback${target}`,
    "abandoned-rollback": `return${target} after a failed rollback`,
  };
  const names = summaryKeysOf(Changes);
  const more = names.length - changesShownMax;
  const fields = [...names.slice(0, changesShownMax), ...(more > 0 ? [`${more} more`] : [])];
  const origin = [Release > 0 ? `release ${Release}` : "", causes[Cause]].filter(Boolean);
  return [origin.join(", "), fields.join(", ")].filter(Boolean).join(": ");
}

/** What a revision means for a rollback: "current", "rollback target", "left failing" or "". */
export function revisionRole(revision: RevisionJson): string {
  if (revision.IsCurrent) return "current";
  if (revision.IsTarget) return "rollback target";
  return revision.LeftFailing && revision.Outcome !== "failed" ? "left failing" : "";
}
