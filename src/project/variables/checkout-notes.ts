import { relative } from "node:path";
import { isClientSetting } from "../../api/syntax/variables/limits.ts";
import type { InputFileJson } from "../../api/wire/variables.ts";
import { valuesIn } from "./env-texts.ts";
import type { Checkout, CheckoutReading } from "./read-checkout.ts";

/** Pure: where the values of a deploy come from, if not from the checkout's files. It names no value. */
export function checkoutNotes(
  { shell, folder, sources }: Checkout,
  reading: CheckoutReading,
): { readonly lines: string[]; readonly warnings: string[] } {
  const stored = new Map(Object.entries(reading.inputs.Stored));
  const isOverridden = (name: string, value: string) => (stored.get(name) ?? value) !== value;
  const lines = [
    ...namesByFile(reading.own, isOverridden).map(
      ([path, names]) => `The stored variables override ${names} of ${path}`,
    ),
    ...namesByFile(reading.kept, (name) => !stored.has(name) && !isClientSetting(name)).map(
      ([path, names]) =>
        `This checkout has no ${path}, so the stack keeps its values of ${names}; to remove them, deploy with an empty ${path}, or use \`skep env unset\``,
    ),
    ...(stored.size > 0 ? [...reading.missing] : []).map(
      (path) => `The stored variables stand in for ${relative(folder, path)}`,
    ),
  ];
  const warnings: string[] = [];
  const ofShell = [...stored].flatMap(([name, value]) =>
    reading.asked.has(name) && (shell(name) ?? value) !== value ? name : [],
  );
  if (ofShell.length > 0)
    warnings.push(
      `the environment of this command overrides the stored ${ofShell.join(", ")}, for this deploy only`,
    );
  if (reading.unknown.length > 0)
    warnings.push(
      `this checkout has no .env, and the present release does not show whether that had ${reading.unknown.join(", ")}; if so, \`skep env import .env\` in the other checkout stores them`,
    );
  const chosen = reading.kept.flatMap(({ Text }) => valuesIn(Text).get("COMPOSE_FILE") ?? [])[0];
  if (chosen !== undefined && chosen !== sources.map(({ file }) => file).join(":"))
    warnings.push(
      `the .env that this checkout lacks has COMPOSE_FILE=${chosen}; name those files with -f`,
    );
  return { lines, warnings };
}

// `.env` is often an `env_file` too.
function namesByFile(
  files: readonly InputFileJson[],
  isWanted: (name: string, value: string) => boolean,
): [string, string][] {
  const names = new Map<string, Set<string>>();
  for (const { Path, Text } of files)
    for (const [name, value] of valuesIn(Text))
      if (isWanted(name, value)) names.set(Path, (names.get(Path) ?? new Set<string>()).add(name));
  return [...names].map(([path, some]) => [path, [...some].join(", ")]);
}
