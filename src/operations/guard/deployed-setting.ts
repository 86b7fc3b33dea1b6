import { parseDocument } from "yaml";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { hasReason, hasStatus } from "../../client/routes/api-error.ts";
import {
  type OnUndo,
  onUndoChoices,
  onUndoKey,
  onUndoLabel,
} from "../../project/schema/decode-objects.ts";
import type { OperationSession } from "../session.ts";
import { getRelease, listReleases } from "../stacks/release-calls.ts";
import { listStackServices } from "../stacks/stack-state.ts";

/** The `x-skep-on-undo` setting with which a stack was last deployed. Pass `releases` to save a request. */
export async function fetchOnUndoSetting(
  session: OperationSession,
  stack: string,
  releases?: readonly ReleaseJson[],
): Promise<OnUndo | undefined> {
  if (stack === "") return undefined;
  try {
    const currentRelease = (releases ?? (await listReleases(session, stack))).find(
      ({ State }) => State === "deployed",
    );
    const services = await listStackServices(session, stack);
    if (services.some(({ Spec }) => Spec.Labels[onUndoLabel] === "refuse")) return "refuse";
    return (
      currentRelease && onUndoSettingOf(await getRelease(session, stack, currentRelease.Number))
    );
  } catch (error) {
    // dockerd has no releases. The stack name comes from a label and may be invalid for releases, which gives status 400.
    if (hasReason(error, "unknown-route") || hasStatus(error, 400)) return undefined;
    throw error;
  }
}

export function onUndoSettingOf({ Compose = "" }: ReleaseJson): OnUndo | undefined {
  const value = parseDocument(Compose).get(onUndoKey);
  return onUndoChoices.find((choice) => choice === value);
}
