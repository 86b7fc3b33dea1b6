import type { PreviewJson } from "../../api/wire/console.ts";
import type { RollbackJson } from "../../api/wire/console-stack.ts";
import { field } from "../../base/json-field.ts";
import { compareReleases } from "../../operations/releases/history.ts";
import { releaseDiffText } from "../../operations/releases/release-texts.ts";
import { rollBack } from "../../operations/rollback/roll-back.ts";
import { checkStackName } from "../../project/names.ts";
import { countField, textField } from "./fields.ts";
import type { JsonCall } from "./route.ts";
import { previewOrRun } from "./run-operation.ts";

/** What `stack diff STACK FROM TO` prints. Release 0 stands for an empty stack. */
export async function releaseDiff({ session, body }: JsonCall): Promise<string> {
  const [from, to] = [countField(body, "from"), countField(body, "to")];
  const { before, after } = await compareReleases(session, stackOf(body), from, to);
  return session.masks.message(releaseDiffText(before, after));
}

/** Previews or runs `skep rollback --to N --detach`. The release's page shows the outcome. */
export function rollBackStack(call: JsonCall): Promise<PreviewJson | RollbackJson> {
  const { body } = call;
  const [stack, to] = [stackOf(body), countField(body, "to")];
  const choices = {
    restoreValues: field(body, "restoreValues") === true,
    keepChanges: field(body, "keepChanges") === true,
    allowDowngrade: field(body, "allowDowngrade") === true,
    prune: field(body, "prune") === true,
  };
  return previewOrRun(call, async (session, answers) => {
    const outcome = await rollBack(session, stack, { ...answers, ...choices, to, detach: true });
    return { number: outcome?.release.Number ?? to };
  });
}

/** Runs `skep rollback --cancel N --detach`. */
export async function undoRelease({ session, body }: JsonCall): Promise<void> {
  await rollBack(session, stackOf(body), { cancel: countField(body, "number"), detach: true });
}

function stackOf(body: unknown): string {
  return checkStackName(textField(body, "stack"));
}
