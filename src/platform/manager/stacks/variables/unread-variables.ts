import { maskOf } from "../../../../api/syntax/variables/mask.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { hiddenOf } from "./hidden.ts";
import { importedValues, importsAffectValues, storedImports, storedValues } from "./stored.ts";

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
  const unread = [...stored, ...importedValues(imports)];
  if (request.isRollback) {
    const used = new Map(Object.entries(release.origin?.inputs?.stored ?? {}));
    const differing = [...stored.keys(), ...used.keys()].filter(
      (name) => stored.get(name) !== used.get(name),
    );
    const names = [...new Set([...differing, ...lostNames(view, release, unread)])];
    if (names.length === 0) return [];
    return [
      `the services get the values of release ${release.rollbackTo} for ${names.join(", ")}, but a rollback leaves the stored variables alone; the next deploy applies them again; \`skep env set\` and \`skep env unset\` change them`,
    ];
  }
  if (unread.length === 0 && !importsAffectValues(imports)) return [];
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
    ...steps.flatMap(({ before, spec }) =>
      before && spec ? [[textsOf(before), textsOf(spec)]] : [],
    ),
    ...files.flatMap(({ beforeId, id }) =>
      beforeId ? [[secretTexts(beforeId), secretTexts(id)]] : [],
    ),
  ];
  const secretValues = new Set(hiddenOf(view, stack).values);
  const lost = values.filter(([name, value]) => {
    const mask = maskOf(secretValues.has(value) ? [value] : []);
    // Any value is recognized as an environment entry, and a secret one also wherever the mask would redact it.
    const containsValue = (text: string) =>
      text.endsWith(`${name}=${value}`) || mask(text) !== text;
    return changes.some(
      ([before, after]) => before?.some(containsValue) && !after?.some(containsValue),
    );
  });
  return [...new Set(lost.map(([name]) => name))];
}

function textsOf({ task }: ServiceSpec): string[] {
  return [...(task?.container?.env ?? []), JSON.stringify(task?.container ?? "")];
}
