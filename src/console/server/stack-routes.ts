import { once } from "node:events";
import { maskJson } from "../../api/syntax/variables/mask.ts";
import type { StackDraftJson, StackPreviewJson } from "../../api/wire/console-stack.ts";
import type { ReleaseRequestJson } from "../../api/wire/release.ts";
import { decodeText } from "../../base/decode-text.ts";
import { errorMessage } from "../../base/errors.ts";
import { releaseSession } from "../../cli/deploy/show-release.ts";
import { removeStack } from "../../cli/stack/stack-removal.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { dryRun } from "../../operations/plan/dry-run.ts";
import { keptFileLines } from "../../operations/plan/kept-files.ts";
import { makePlan, readLogins } from "../../operations/plan/make-plan.ts";
import { awaitSubmitted } from "../../operations/releases/await-submitted.ts";
import { createRelease } from "../../operations/stacks/release-calls.ts";
import { readState } from "../../operations/stacks/stack-state.ts";
import { readMask } from "../../operations/stacks/stored-values.ts";
import { exportStack } from "../../project/export/export-stack.ts";
import { checkStackName } from "../../project/names.ts";
import { withChangedSecrets } from "../../project/plan/file-versions.ts";
import { hasChanges, type StackPlan } from "../../project/plan/plan-stack.ts";
import { diffText, placementText } from "../../project/plan/print-diff.ts";
import { releaseContent } from "../../project/plan/release-request.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import { answerHeaders, splitFindings } from "./answers.ts";
import { textField } from "./fields.ts";
import { parseDraft, readDraft, resolveDraftMounts } from "./read-draft.ts";
import type { JsonCall, SocketCall } from "./route.ts";
import { sessionOf } from "./session-of.ts";

/** A compose file for the running stack `name`. */
export async function stackText(call: JsonCall): Promise<string> {
  const name = checkStackName(textField(call.body, "name"));
  return exportStack(name, await readState(sessionOf(call), name));
}

/** Decodes an uploaded file as text, the same way the CLI does. */
export async function fileText({ body }: JsonCall): Promise<string> {
  return decodeText(Buffer.from(textField(body, "content"), "base64"), textField(body, "name"));
}

/** Previews deploying a draft, the compose file in the console's editor. */
export async function previewDraft(call: JsonCall): Promise<StackPreviewJson> {
  return (await planDraft(call, parseDraft(call.body))).preview;
}

/**
 * Reads one message, a draft plus the `diff` and `accept` that the user confirmed, then deploys it and streams the progress. Creates
 * a release like `skep deploy`.
 */
export async function deployDraft(call: SocketCall): Promise<void> {
  const { socket, signal } = call;
  const [message] = await once(socket, "message", { signal });
  const body: unknown = JSON.parse(String(message));
  const draft = parseDraft(body);
  const { preview, plan, release, setting } = await planDraft(call, draft, true);
  if (
    plan === undefined ||
    release === undefined ||
    preview.errors.length > 0 ||
    preview.plan?.diff !== textField(body, "diff")
  ) {
    throw new ApiError(
      409,
      "The cluster has changed since the preview, so nothing was deployed. Preview again.",
    );
  }
  const mask = await readMask(sessionOf(call), draft.name);
  const session = sessionOf(call, (line) => socket.send(Buffer.from(`${mask(line)}\n`)));
  const headers = answerHeaders(session, body, setting);
  const created = await createRelease(session, draft.name, release, { isDryRun: false, headers });
  await awaitSubmitted(releaseSession(session, {}), created, {}, { plan });
}

/** Does what `stack rm` does. */
export async function removeNamedStack(call: JsonCall): Promise<object> {
  const name = checkStackName(textField(call.body, "name"));
  const problems = await removeStack(sessionOf(call), name, true);
  if (problems.length > 0) throw new ApiError(409, problems.join("\n"));
  return {};
}

type Call = Pick<JsonCall, "client" | "signal">;

async function planDraft(
  call: Call,
  draft: StackDraftJson,
  sendsFiles = false,
): Promise<{
  preview: StackPreviewJson;
  plan?: StackPlan;
  release?: ReleaseRequestJson;
  setting?: OnUndo | undefined;
}> {
  const { model: parsed, ...problems } = readDraft(draft);
  if (problems.errors.length > 0) return { preview: problems };
  const printed: string[] = [];
  const session = sessionOf(call, (line) => printed.push(line));
  const { model, errors } = await resolveDraftMounts(session, draft, parsed, !sendsFiles);
  if (errors.length > 0) return { preview: { ...problems, errors } };
  // Resolve only edited image names: after a rollback, an unchanged tag still points to the bad image.
  const initialPlan = await makePlan(session, draft.name, model, "edited");
  const result = await dryRun(session, initialPlan, draft.prune);
  const plan = withChangedSecrets(initialPlan, result.ChangedSecrets, result.KeptFiles);
  const refusals = result.Services.flatMap(({ Name, Refusal }) =>
    Refusal === "" ? [] : [`service ${Name} would be refused: ${Refusal}`],
  );
  const built = { model, images: new Map() }; // The editor builds no images.
  const logins = draft.withRegistryAuth ? await readLogins(built) : undefined;
  const content = releaseContent(draft.name, initialPlan, built, logins);
  const release = { ...content, Prune: draft.prune ? ("all" as const) : ("none" as const) };
  const planned = await createRelease(session, draft.name, release, { isDryRun: true }).catch(
    (cause: unknown) => {
      if (refusals.length === 0) refusals.push(errorMessage(cause));
    },
  );
  const { questions, notices } = splitFindings(planned?.Findings, model.onUndo);
  const preview = {
    errors: refusals.map((message) => ({ message })),
    warnings: [
      ...problems.warnings,
      ...[...printed, ...plan.warnings, ...keptFileLines(result.KeptFiles)].map((message) => ({
        message,
      })),
      ...notices.map((message) => ({ message })),
    ],
    plan: {
      diff: diffText(plan, draft.prune),
      placement: placementText(result),
      hasChanges: hasChanges(plan, draft.prune),
    },
  };
  const mask = await readMask(session, draft.name);
  const masked = questions.map((finding) => ({ ...finding, Text: mask(finding.Text) }));
  return {
    preview: { ...maskJson(preview, mask), ...(masked.length > 0 && { questions: masked }) },
    plan,
    release,
    setting: model.onUndo,
  };
}
