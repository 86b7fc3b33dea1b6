import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { noInputs } from "../../project/variables/changed-inputs.ts";
import type { EnvCommand } from "../../project/variables/edit-stored.ts";
import { isEnvFile, placeholdersIn, valuesIn } from "../../project/variables/env-texts.ts";
import { removedNames, storedNames } from "../../project/variables/stored-files.ts";
import type { EnvTarget } from "./apply-change.ts";

export interface UnsetOptions {
  readonly all?: boolean;
  readonly fromFiles?: boolean;
}

/** The command that removes `names`. Throws if the stack does not have one of them. */
export function unsetCommand(
  { stack, values }: EnvTarget,
  names: readonly string[],
  { all = false, fromFiles = false }: UnsetOptions,
): EnvCommand {
  const hasValidSelection = all ? names.length === 0 : names.length > 0;
  if (!hasValidSelection || names.some((name) => name.includes("=")))
    throw invalidArgument("give either the names of variables, without values, or --all");
  if (all)
    return fromFiles ? { kind: "unset", names: storedNames(values), fromFiles } : { kind: "clear" };
  const { Inputs = noInputs, Imports } = values;
  const stored = [
    // Services may still run with a variable that is no longer stored.
    ...[values, Inputs, ...(Inputs.Earlier ?? [])].flatMap(storedNames),
    ...removedNames(values),
    ...Imports.Files.flatMap(({ Text }) => placeholdersIn(Text)),
  ];
  const inGit = Inputs.Files.filter(isEnvFile).flatMap(({ Text }) => [...valuesIn(Text).keys()]);
  const unknown = names.filter(
    (name) => !stored.includes(name) && !(fromFiles && inGit.includes(name)),
  );
  const hint = unknown.some((name) => inGit.includes(name))
    ? "; to remove a variable of an env file in Git, edit that file or add --from-files"
    : "";
  if (unknown.length > 0)
    throw new ClusterError(
      "NOT_FOUND",
      `stack ${stack} has no ${hint && "stored "}variable ${unknown.join(", ")}, so nothing was changed${hint}`,
    );
  return { kind: "unset", names: [...new Set(names)], fromFiles };
}
