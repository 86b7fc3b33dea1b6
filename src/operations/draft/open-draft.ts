import type { StackDraftJson } from "../../api/wire/console-stack.ts";
import { failedPrecondition, invalidArgument } from "../../base/errors.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import type { Project } from "../project/project.ts";
import type { OperationSession } from "../session.ts";
import { draftProject } from "./draft-project.ts";
import { readStackFiles, type StackFiles } from "./stack-files.ts";

/**
 * Makes the project that `deploy` takes for a draft. Throws if the stack no longer has the draft's base. The leader
 * checks that again, by the revision that the project has.
 */
export async function openDraft(
  session: OperationSession,
  draft: StackDraftJson,
): Promise<{ readonly project: Project; readonly isEdited: boolean }> {
  const opened = await readStackFiles(session, draft.name);
  const base = draft.base === "" ? asNewStack(draft.name, opened) : opened;
  if (draft.base !== "" && draft.base !== opened.shown.base) throw outdatedDraft(draft.name);
  const paths = base.files.map(({ Path }) => Path).join(", ");
  if (draft.sources.map(({ path }) => path).join(", ") !== paths)
    throw invalidArgument(`the files of a draft of stack ${draft.name} must be ${paths}`);
  const isEdited =
    draft.variables.trim() !== "" ||
    draft.sources.some(({ text }, index) => text !== base.files[index]?.Text);
  return { project: draftProject(draft, base), isEdited };
}

export function outdatedDraft(stack: string): ApiError {
  const message = `stack ${stack} has changed since you opened its files, so nothing is deployed; your text stays, and a preview offers to load the current state`;
  return new ApiError(409, message, "stack-changed");
}

function asNewStack(stack: string, opened: StackFiles): StackFiles {
  if (opened.exists)
    throw failedPrecondition(
      `stack ${stack} exists already; choose another name, or edit it on its own page`,
    );
  return { ...opened, files: [{ Kind: "compose", Path: "compose.yaml", Text: "", Owner: "" }] };
}
