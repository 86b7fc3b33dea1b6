import { maskJson } from "../../api/syntax/variables/mask.ts";
import type { RollbackJson } from "../../api/wire/console-stack.ts";
import type { ReleaseCreatedJson, ReleaseJson } from "../../api/wire/release.ts";
import { field } from "../../base/json-field.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { changesText, releaseDiffText } from "../../operations/releases/release-texts.ts";
import { lossesOf, lossText } from "../../operations/rollback/guard-rollback.ts";
import { renderTodaysValues } from "../../operations/rollback/todays-values.ts";
import {
  cancelRelease,
  createRelease,
  getRelease,
  listReleases,
} from "../../operations/stacks/release-calls.ts";
import { readMask, readValuesIfAllowed } from "../../operations/stacks/stored-values.ts";
import { checkStackName } from "../../project/names.ts";
import { answerHeaders, splitFindings } from "./answers.ts";
import { countField, textField } from "./fields.ts";
import type { JsonCall } from "./route.ts";
import { sessionOf } from "./session-of.ts";

/** What `stack diff STACK FROM TO` prints. Release 0 stands for an empty stack. */
export async function releaseDiff(call: JsonCall): Promise<string> {
  const [session, stack, from] = [sessionOf(call), stackOf(call), countField(call.body, "from")];
  const to = await getRelease(session, stack, countField(call.body, "to"));
  const empty = { ...to, Services: [], Networks: [], Secrets: [], Configs: [] };
  // The mask redacts the values of the stack's stored variables.
  const mask = await readMask(session, stack);
  return mask(releaseDiffText(from === 0 ? empty : await getRelease(session, stack, from), to));
}

/**
 * Dry-runs a rollback to release `to`. If the request has the `diff` that the user confirmed and it still matches,
 * starts the rollback.
 */
export async function rollBackStack(call: JsonCall): Promise<RollbackJson> {
  const [session, stack, to] = [sessionOf(call), stackOf(call), countField(call.body, "to")];
  const [mask, releases, values] = await Promise.all([
    readMask(session, stack),
    listReleases(session, stack),
    readValuesIfAllowed(session, stack),
  ]);
  const Values = field(call.body, "restoreValues") === true ? "restore" : "auto";
  const options = { Revision: values?.Revision, Rollback: { Values } } as const;
  const content =
    Values === "auto" ? await renderTodaysValues(session, stack, to, options) : undefined;
  const request = { ...options, ...content };
  const headers = answerHeaders(session, call.body);
  const requestRollback = async (isDryRun: boolean) =>
    maskJson(
      rollbackJson(
        await createRelease(session, stack, request, {
          isDryRun,
          to,
          ...(!isDryRun && { headers }),
        }),
        releases,
      ),
      mask,
    );
  const preview = await requestRollback(true);
  const confirmedDiff = field(call.body, "diff");
  if (confirmedDiff === undefined) return preview;
  if (confirmedDiff === preview.diff) return await requestRollback(false);
  throw new ApiError(409, "The stack has changed meanwhile. Close this dialog, and look again.");
}

/** Undoes the release `number`, unless it has ended. */
export async function undoRelease(call: JsonCall): Promise<object> {
  const [session, stack] = [sessionOf(call), stackOf(call)];
  const number = countField(call.body, "number");
  if ((await getRelease(session, stack, number, { isBrief: true })).State !== "deploying")
    throw new ApiError(409, `Release ${number} of ${stack} is no longer being deployed.`);
  await cancelRelease(session, stack, number);
  return {};
}

function rollbackJson(created: ReleaseCreatedJson, releases: readonly ReleaseJson[]): RollbackJson {
  const { Release, Unchanged, Warnings, Findings } = created;
  const diff = Unchanged ? "" : changesText(Release, false);
  const losses = lossesOf(releases, created).map(lossText);
  const { questions } = splitFindings(Findings);
  const warnings = [...losses, ...Warnings].filter(
    (text) => !questions.some(({ Text }) => Text === text),
  );
  return { number: Release.Number, diff, warnings, ...(questions.length > 0 && { questions }) };
}

function stackOf({ body }: JsonCall): string {
  return checkStackName(textField(body, "stack"));
}
