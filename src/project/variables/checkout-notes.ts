import { relative } from "node:path";
import { abbreviateNames } from "../undo-checks/finding.ts";
import { valuesIn } from "./env-texts.ts";
import type { LoadedCheckout } from "./loaded-checkout.ts";
import type { Checkout } from "./read-inputs.ts";
import { consoleOwner, gitOwner, referenceDefinitions } from "./sources.ts";
import { importedAt, overridesOf, removedNames } from "./stored-files.ts";

/** Tells the user what a deploy stores, and where it uses the store instead of the checkout. Never contains values. */
export function checkoutNotes(
  { folder, shell, owner }: Checkout,
  reading: LoadedCheckout,
): { readonly lines: string[]; readonly warnings: string[] } {
  const { inputs, context, outcomes, ownFiles, staleInShell, referenced, unknown } = reading;
  const keptLine = (names: readonly string[], source: string, verb = "set") =>
    names.length === 0
      ? []
      : `Kept ${abbreviateNames(names)} as stored, although ${source} differs; to change that, run \`skep env ${verb} -p ${context.stack} ${names[0]}\``;
  // The console lacks all env files that are not attached, and has the shell that the last deploy recorded.
  const isConsole = owner === consoleOwner;
  const overrides = overridesOf(inputs, context.stack);
  const removed = removedNames(inputs);
  const overriddenInGit = ownFiles.local
    .filter(({ Owner }) => Owner === gitOwner)
    .flatMap(({ Path, Text }) => {
      const stored = new Map(Object.entries({ ...importedAt(inputs, Path)?.Values, ...overrides }));
      const names = [...valuesIn(Text)].flatMap(([name, value]) =>
        (stored.get(name) ?? value) !== value || removed.includes(name) ? name : [],
      );
      return keptLine(names, `${Path} in Git`);
    });
  const isRequired = (path: string) =>
    reading.envFileUsers.some(({ fields }) =>
      fields.env_file?.some((envFile) => envFile.path === path && envFile.required !== false),
    );
  const lines = [
    ...outcomes.flatMap(({ path, applied }) =>
      applied.length > 0
        ? `The changes of ${abbreviateNames(applied)} in ${path} are stored if the deploy succeeds`
        : [],
    ),
    ...outcomes.flatMap(({ path, kept }) => keptLine(kept, `this checkout's ${path}`)),
    ...outcomes.flatMap(({ path, undeleted }) =>
      keptLine(undeleted, `this checkout's ${path}`, "unset"),
    ),
    ...[keptLine(staleInShell, "the shell")].flat(),
    ...overriddenInGit,
    ...ownFiles.retained
      .filter(({ Path, Text }) => !isConsole && (Text !== "" || importedAt(inputs, Path)))
      .map(({ Path }) => `Kept the stack's ${Path}, which this checkout lacks`),
    ...[...reading.missing]
      .filter(isRequired)
      .map((path) => `The stored variables stand in for ${relative(folder, path)}`),
  ];
  const definitions = referenceDefinitions(inputs);
  const overriddenByShell = [...referenced].filter((name) => {
    const [first, second] = definitions(name);
    return first?.kind === "shell" && second?.kind === "store" && shell(name) !== second.value;
  });
  const warnings = [];
  if (overriddenByShell.length > 0)
    warnings.push(
      isConsole
        ? `the shell of an earlier deploy still overrides the stored ${overriddenByShell.join(", ")}`
        : `the environment of this command overrides the stored ${overriddenByShell.join(", ")}, for this deploy only`,
    );
  if (unknown.length > 0)
    warnings.push(
      `this checkout has no .env, and the present release does not show whether that had ${unknown.join(", ")}; if so, \`skep env import .env\` in the other checkout stores them`,
    );
  return { lines: [...new Set(lines)], warnings };
}
