import { type ChangedTexts, lostValues } from "../../../api/syntax/variables/lost-values.ts";
import { failedPrecondition } from "../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { hiddenOf } from "./hidden.ts";
import { importedValues, storedImports, storedValues } from "./stored.ts";

/**
 * Checks a request from a client that has not read the stack's stored variables: the web console, or a program that
 * calls the API. Returns warnings. Throws FAILED_PRECONDITION if a deploy from files would revert stored values.
 */
export function admitUnreadVariables(
  view: StoreView,
  request: CreateReleaseRequest,
  release: Release,
): string[] {
  const { stack } = release;
  const [stored, imports] = [storedValues(view, stack), storedImports(view, stack)];
  // What a deploy has stored may be changed by the next, whichever client makes it.
  const unread = [...stored, ...importedValues(imports)].filter(
    ([name]) => imports.marks[name] !== "deployed",
  );
  if (unread.length === 0 && !Object.values(imports.marks).includes("removed")) return [];
  const reason = `this deploy does not read the stored variables of stack ${stack}`;
  // The console sends no file names. Its editor starts from the running values, so any change is intentional.
  const lost = request.origin?.files.length ? lostNames(view, release, unread) : [];
  if (lost.length === 0) return [`${reason}; \`skep deploy\` does`];
  throw failedPrecondition(
    `nothing was changed: ${reason}, and would undo ${lost.join(", ")}; use \`skep deploy\``,
  );
}

// The variables whose values a service or secret has before the release, and not after it.
function lostNames(
  view: StoreView,
  { stack, steps, files }: Release,
  values: readonly (readonly [string, string])[],
): string[] {
  const secretTexts = (id: string) => [String(view.get("secret", id)?.spec?.data)];
  const changes = [
    ...steps.flatMap(({ before, spec }): ChangedTexts[] =>
      before && spec ? [[textsOf(before), textsOf(spec)]] : [],
    ),
    ...files.flatMap(({ beforeId, id }): ChangedTexts[] =>
      beforeId ? [[secretTexts(beforeId), secretTexts(id)]] : [],
    ),
  ];
  return lostValues(changes, values, hiddenOf(view, stack).values);
}

function textsOf({ task }: ServiceSpec): string[] {
  return [...(task?.container?.env ?? []), JSON.stringify(task?.container ?? "")];
}
