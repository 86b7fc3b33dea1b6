import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { scopedName, serviceNameOf } from "../names.ts";
import { type DroppedEntry, ProblemsError, problemLine } from "../problems.ts";
import type { StackModel } from "../schema/stack-model.ts";

/**
 * Throws FAILED_PRECONDITION if the model lacks a protective entry of its compose files. For a change of variables or a
 * rollback, `recorded` is the model of the same files with the values of their release. That release already lacks the
 * entries that `recorded` lacks, and only a checkout can correct them, so they are returned as warnings.
 */
export function checkDroppedEntries(
  stack: string,
  model: StackModel,
  running: readonly ServiceSpecJson[],
  recorded?: StackModel,
): string[] {
  const placeOf = (entry: DroppedEntry) => problemLine({ ...entry, message: "" });
  const known = new Set(recorded && harmfulEntries(stack, recorded, running).map(placeOf));
  const entries = harmfulEntries(stack, model, running);
  const refused = entries.filter((entry) => !known.has(placeOf(entry)));
  if (refused.length > 0) throw new ProblemsError(refused);
  return entries.map(
    (entry) => `an entry of the deployed files is still ignored: ${problemLine(entry)}`,
  );
}

function harmfulEntries(
  stack: string,
  { dropped = [], services, isComposeMode }: StackModel,
  running: readonly ServiceSpecJson[],
): DroppedEntry[] {
  const planned = services.map(({ name }) => scopedName(stack, name));
  return dropped.filter(({ harmlessFor }) => {
    if (harmlessFor === undefined) return true;
    const { service, test } = harmlessFor;
    const name = isComposeMode ? serviceNameOf(stack, service) : scopedName(stack, service);
    return planned.includes(name) && !test(running.find(({ Name }) => Name === name));
  });
}
