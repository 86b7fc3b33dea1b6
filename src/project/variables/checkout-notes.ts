import { relative } from "node:path";
import { isClientSetting } from "../../api/syntax/variables/limits.ts";
import type { InputFileJson } from "../../api/wire/variables.ts";
import { fewNames } from "../../base/lists.ts";
import { valuesIn } from "./env-texts.ts";
import type { Checkout, LoadedCheckout } from "./read-checkout.ts";
import { importedAt, overridesOf, removedNames, storedNamesAt } from "./stored-files.ts";

/**
 * Tells the user which variables of a deploy do not come from the checkout's files: those that `skep env` has stored in
 * the cluster, and those retained from the last deploy. Messages never contain values.
 */
export function checkoutNotes(
  { shell, folder, sources }: Checkout,
  reading: LoadedCheckout,
): { readonly lines: string[]; readonly warnings: string[] } {
  const { inputs, context, localFiles, retainedFiles, referenced } = reading;
  const overrides = overridesOf(inputs, context.stack);
  const storedAt = (path: string) =>
    new Map(Object.entries({ ...importedAt(inputs, path)?.Values, ...overrides }));
  const removed = new Set(removedNames(inputs));
  const overridden = namesByFile(localFiles, ({ Path }) => {
    const stored = storedAt(Path);
    return (name, value) => stored.has(name) && stored.get(name) !== value;
  });
  const onlyRetained = namesByFile(retainedFiles, ({ Path }) => {
    const stored = storedNamesAt(inputs, Path);
    return (name) => !stored.has(name) && !isClientSetting(name);
  });
  const addedToImport = namesByFile(localFiles, ({ Kind, Path }) => {
    const stored = storedNamesAt(inputs, Path);
    const isImported = importedAt(inputs, Path) !== undefined;
    return (name) =>
      isImported &&
      !stored.has(name) &&
      !isClientSetting(name) &&
      (Kind === "env" || referenced.has(name));
  });
  const isRequired = (path: string) =>
    reading.envFileUsers.some(({ fields }) =>
      fields.env_file?.some((envFile) => envFile.path === path && envFile.required !== false),
    );
  const lines = [
    ...overridden.map(
      ([path, names]) =>
        `The stored variables override ${names} of ${path}; \`skep env set\` and \`skep env import\` change them`,
    ),
    ...addedToImport.map(
      ([path, names]) => `This checkout's ${path} adds ${names} to the imported ${path}`,
    ),
    ...namesByFile(localFiles, (_file) => (name) => removed.has(name)).map(
      ([path, names]) =>
        `\`skep env unset\` has removed ${names} of ${path}; \`skep env set\` and \`skep env import\` undo that`,
    ),
    ...onlyRetained.map(([path, names]) => {
      // The retained file may be the last deploy's `--env-file`, which now substitutes for the missing `.env`.
      const missingFile = retainedFiles.some(({ Kind, Path }) => Kind === "env" && Path === path)
        ? path
        : ".env";
      return `This checkout has no ${missingFile}, so the stack keeps its values of ${names}; to remove them, deploy with an empty ${missingFile}, or use \`skep env unset\``;
    }),
    ...[...reading.missing]
      .filter(isRequired)
      .map((path) => `The stored variables stand in for ${relative(folder, path)}`),
  ];
  const warnings = omittedValueWarnings(reading);
  const stored = new Map(
    reading.envFiles
      .flatMap(({ file }) => [...storedAt(relative(folder, file))])
      .concat(Object.entries(overrides)),
  );
  const overriddenByShell = [...stored].flatMap(([name, value]) =>
    referenced.has(name) && (shell(name) ?? value) !== value ? name : [],
  );
  if (overriddenByShell.length > 0)
    warnings.push(
      `the environment of this command overrides the stored ${overriddenByShell.join(", ")}, for this deploy only`,
    );
  if (reading.unknown.length > 0)
    warnings.push(
      `this checkout has no .env, and the present release does not show whether that had ${reading.unknown.join(", ")}; if so, \`skep env import .env\` in the other checkout stores them`,
    );
  const composeFileSetting = reading.retainedFiles.flatMap(
    ({ Text }) => valuesIn(Text).get("COMPOSE_FILE") ?? [],
  )[0];
  if (
    composeFileSetting !== undefined &&
    composeFileSetting !== sources.map(({ file }) => file).join(":")
  )
    warnings.push(
      `the .env that this checkout lacks has COMPOSE_FILE=${composeFileSetting}; name those files with -f`,
    );
  return { lines, warnings };
}

// Lists each file's path with the names of its variables that pass the file's filter. Merges by path, because `.env` is
// often listed twice: for interpolation and as an `env_file`.
function namesByFile(
  files: readonly InputFileJson[],
  filterOf: (file: InputFileJson) => (name: string, value: string) => boolean,
): [string, string][] {
  const names = new Map<string, Set<string>>();
  for (const file of files) {
    const { Path, Text } = file;
    const isWanted = filterOf(file);
    for (const [name, value] of valuesIn(Text))
      if (isWanted(name, value)) names.set(Path, (names.get(Path) ?? new Set<string>()).add(name));
  }
  return [...names].map(([path, fileNames]) => [path, [...fileNames].join(", ")]);
}

// Reports newly used variables whose values are only in the env file of the checkout that deployed earlier.
function omittedValueWarnings(reading: LoadedCheckout): string[] {
  const { retainedFiles, referenced, variables, inputs } = reading;
  const removed = removedNames(inputs);
  return retainedFiles.flatMap(({ Path, OmittedNames = [] }) => {
    const names = OmittedNames.filter(
      (name) => referenced.has(name) && variables(name) === undefined && !removed.includes(name),
    );
    if (names.length === 0) return [];
    return `this deploy has no value for ${fewNames(names)}, which an earlier deploy found in ${Path} but did not use; deploy from a checkout that has that file, or use \`skep env set\``;
  });
}
