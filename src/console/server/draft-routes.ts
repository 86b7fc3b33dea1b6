import { once } from "node:events";
import type {
  StackDraftJson,
  StackFilesJson,
  StackPreviewJson,
} from "../../api/wire/console-stack.ts";
import { decodeText } from "../../base/decode-text.ts";
import { errorMessage } from "../../base/errors.ts";
import { checkFileSize } from "../../base/flag-file.ts";
import { arrayOrEmpty, field } from "../../base/json-field.ts";
import { ApiError, hasReason } from "../../client/routes/api-error.ts";
import type { DeployEvent, DeployOptions } from "../../operations/deploy/context.ts";
import { deploy } from "../../operations/deploy/pipeline.ts";
import { openDraft, outdatedDraft } from "../../operations/draft/open-draft.ts";
import { readStackFiles } from "../../operations/draft/stack-files.ts";
import { dryRun } from "../../operations/plan/dry-run.ts";
import type { Project } from "../../operations/project/project.ts";
import type { OperationSession } from "../../operations/session.ts";
import { checkStackName } from "../../project/names.ts";
import { ProblemsError, problemLine } from "../../project/problems.ts";
import { textField } from "./fields.ts";
import type { JsonCall, SocketCall } from "./route.ts";
import { answersOf, previewOperation, streamingSession } from "./run-operation.ts";
import { orderLines, problemOf, releasePlacementText } from "./stack-preview.ts";

type Call = Pick<JsonCall, "session">;

/** The files from which an edit of the stack `name` begins. */
export async function stackFiles({ session, body }: JsonCall): Promise<StackFilesJson> {
  return (await readStackFiles(session, checkStackName(textField(body, "name")))).shown;
}

/** Decodes an uploaded file as text, the same way the CLI does. */
export async function fileText({ body }: JsonCall): Promise<string> {
  return decodeText(Buffer.from(textField(body, "content"), "base64"), textField(body, "name"));
}

/** Does what `skep deploy --dry-run` does, for the draft in the editor. */
export async function previewDraft(call: JsonCall): Promise<StackPreviewJson> {
  const draft = parseDraft(call.body);
  let folder = "/";
  const problem = (text: string) =>
    problemOf(
      text,
      folder,
      draft.sources.map(({ path }) => path),
      call.session.masks.message,
    );
  try {
    const { project, isEdited } = await openDraft(call.session, draft);
    folder = project.folder;
    const { result, preview } = await dryRunDraft(call, project, draft);
    const { diff, messages, questions } = preview;
    const textsOf = (kind: string) =>
      messages.flatMap((each) => (each.kind === kind ? each.text : []));
    const isUnchanged = result.state === "unchanged";
    const placed = diff === "" ? undefined : await dryRun(call.session, result.plan, draft.prune);
    const placement = placed ? releasePlacementText(result.release, placed) : "";
    return {
      errors: [],
      warnings: textsOf("warning").map(problem),
      notes: textsOf("notice"),
      questions,
      plan: {
        diff,
        order: isUnchanged ? [] : orderLines(result.release),
        placement: call.session.masks.message(placement),
        hasChanges: !isUnchanged || isEdited,
      },
    };
  } catch (error) {
    const isOutdated = hasReason(error, "stack-changed");
    const texts = errorTexts(isOutdated ? outdatedDraft(draft.name) : error);
    const warnings = error instanceof ProblemsError ? error.warnings.map(problemLine) : [];
    return { errors: texts.map(problem), warnings: warnings.map(problem), notes: [], isOutdated };
  }
}

/** Reads one message, a draft with the `diff` and `accept` that the user has confirmed. Deploys it, and streams the progress. */
export async function deployDraft(call: SocketCall): Promise<void> {
  const [message] = await once(call.socket, "message", { signal: call.signal });
  const body: unknown = JSON.parse(String(message));
  const draft = parseDraft(body);
  try {
    const { project } = await openDraft(call.session, draft);
    if ((await dryRunDraft(call, project, draft)).preview.diff !== textField(body, "diff"))
      throw new ApiError(
        409,
        "The cluster has changed since the preview, so nothing was deployed. Preview again.",
      );
    await deployProject(streamingSession(call), project, draft, answersOf(body));
  } catch (error) {
    throw hasReason(error, "stack-changed") ? outdatedDraft(draft.name) : error;
  }
}

/** Checks the request of the editor. Throws if it is malformed, or the stack's name is invalid. */
export function parseDraft(body: unknown): StackDraftJson {
  const name = checkStackName(textField(body, "name"));
  const sources = arrayOrEmpty(field(body, "sources")).map((source) => ({
    path: textField(source, "path"),
    text: textField(source, "text"),
  }));
  const attached = field(body, "files") ?? {};
  const files = Object.keys(attached).map((file) => [file, textField(attached, file)] as const);
  const variables = textField(body, "variables");
  for (const { path, text } of [...sources, { path: "Variables", text: variables }])
    checkFileSize(Buffer.byteLength(text), path);
  for (const [file, content] of files) checkFileSize(Buffer.byteLength(content, "base64"), file);
  return {
    name,
    base: textField(body, "base"),
    sources,
    variables,
    files: Object.fromEntries(files),
    prune: field(body, "prune") === true,
    withRegistryAuth: field(body, "withRegistryAuth") === true,
  };
}

function dryRunDraft(call: Call, project: Project, draft: StackDraftJson) {
  return previewOperation(call, (session) =>
    deployProject(session, project, draft, { dryRun: true }),
  );
}

function deployProject(
  session: OperationSession<DeployEvent>,
  project: Project,
  { prune, withRegistryAuth }: StackDraftJson,
  options: Partial<DeployOptions>,
) {
  // Only edited image names are resolved: after a rollback, an unchanged tag still points to the bad image.
  return deploy(session, project, { ...options, prune, withRegistryAuth, resolveImage: "edited" });
}

function errorTexts(error: unknown): string[] {
  if (!(error instanceof ProblemsError)) return [errorMessage(error)];
  return error.problems.map(
    (problem) =>
      problemLine(problem) +
      (problem.kind === "missing-file" ? '; add it with "Attach files"' : ""),
  );
}
