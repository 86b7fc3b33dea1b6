import type { ReleaseJson } from "../../api/wire/release.ts";
import type { InputsJson, StoredJson } from "../../api/wire/variables.ts";
import { abbreviateNames } from "../../project/undo-checks/finding.ts";
import { differingNames } from "../../project/variables/changed-inputs.ts";
import type { EnvCommand } from "../../project/variables/edit-stored.ts";
import { dotenvsOf } from "../../project/variables/env-texts.ts";
import { fileDefinitions, sourceTitle } from "../../project/variables/sources.ts";
import { importedAt, overridesOf } from "../../project/variables/stored-files.ts";
import type { ValuesPlan } from "../plan/plan-values.ts";

/** The confirmation message of a `skep env` command. */
export function doneText(stack: string, command: EnvCommand, isDryRun: boolean): string {
  const [stored, removed] = isDryRun ? ["Would store", "Would remove"] : ["Stored", "Removed"];
  switch (command.kind) {
    case "set":
      return `${stored} ${Object.keys(command.values).join(", ")} for stack ${stack}.`;
    case "import": {
      const { Path, Values } = command.file;
      const role =
        Path === "" ? "as values that override all its env files" : `as its file ${Path}`;
      return `${stored} ${Object.keys(Values).join(", ")} for stack ${stack}, ${role}.`;
    }
    case "unset":
      return `${removed} ${command.names.join(", ")} from stack ${stack}.`;
    case "clear":
      return `${removed} all stored variables from stack ${stack}.`;
  }
}

/**
 * Warnings about variables whose resulting value may surprise the user. `next` is the stored state after the command.
 * `from` and `to` are the current release's inputs before and after it.
 */
export function editNotes(
  stack: string,
  command: EnvCommand,
  next: StoredJson,
  { from, to }: { readonly from: InputsJson; readonly to: InputsJson },
): string[] {
  if (command.kind === "unset" || command.kind === "clear") {
    const names = command.kind === "unset" ? command.names : differingNames(from, to);
    const fallbacks = [
      ...Map.groupBy(fallbacksOf(names, { ...to, ...next }), ({ title }) => title),
    ].map(
      ([title, variables]) =>
        `${title} supplies ${abbreviateNames(variables.map(({ name }) => name))} again; add --from-files to remove that too`,
    );
    return command.kind === "unset" ? [...fallbacks, ...coveredLineNotes(names, from)] : fallbacks;
  }
  if (command.kind !== "import") return [];
  const { Path, Values } = command.file;
  // An import without a path overrides all env files. Only values from `env set` take precedence over it.
  const overrides = new Map(Object.entries(Path === "" ? next.Stored : overridesOf(next, "")));
  const overridden = Object.keys(Values).filter(
    (name) => overrides.has(name) && overrides.get(name) !== Values[name],
  );
  const staying = Object.keys(importedAt(next, Path)?.Values ?? {}).filter(
    (name) => !Object.hasOwn(Values, name),
  );
  return [
    ...overridden.map(
      (name) =>
        `${name} keeps the value that was set since its line last changed; \`skep env set -p ${stack} ${name}\` changes it`,
    ),
    ...(Path === "" ? [] : staying).map(
      (name) =>
        `${name} stays, although ${Path} no longer has it; \`skep env unset -p ${stack} ${name}\` removes it`,
    ),
  ];
}

/** Warnings about the jobs that a release of `skep env` does not run. */
export function heldJobNotes({ Services }: ReleaseJson): string[] {
  return Services.filter(({ Action, RanOtherSpec }) => Action === "record" && RanOtherSpec).map(
    ({ Name }) =>
      `service ${Name} last ran as another version, so it gets the values but does not run before the next \`skep deploy\``,
  );
}

/** Warnings about skipped services and about variables that no service uses. */
export function planNotes({ skipped, unused }: Pick<ValuesPlan, "skipped" | "unused">): string[] {
  const notes = skipped.map(
    (name) =>
      `service ${name} has a profile, and keeps its values so that it does not run again; \`skep deploy ${name}\` runs it with the new ones`,
  );
  if (unused.length === 0 || skipped.length > 0) return notes;
  return [
    `no service gets ${unused.join(", ")}; for that, the compose file must use the variable, or give a service an env_file`,
  ];
}

// Somebody who only meant to end a `set` may expect the line that it has overridden.
function coveredLineNotes(names: readonly string[], { Stored, Imports }: StoredJson): string[] {
  return (Imports?.Files ?? []).flatMap(({ Path, Values }) => {
    const covered = names.filter(
      (name) =>
        Object.hasOwn(Stored, name) && Object.hasOwn(Values, name) && Values[name] !== Stored[name],
    );
    return covered.map(
      (name) =>
        `the earlier value of ${name} from ${Path || "an import"} is removed too; to have it back, set it again`,
    );
  });
}

// The sources that supply these variables now, in any of the env files.
function fallbacksOf(
  names: readonly string[],
  inputs: InputsJson,
): { name: string; title: string }[] {
  const recorded = [
    ...dotenvsOf(inputs.Files),
    ...inputs.Files.filter(({ Kind }) => Kind === "env"),
  ];
  const paths = [...recorded, ...(inputs.Imports?.Files ?? [])].map(({ Path }) => Path);
  const perFile = [...new Set(paths)].map((path) =>
    fileDefinitions(inputs, [{ path, copy: recorded.findLast(({ Path }) => Path === path) }]),
  );
  return names.flatMap((name) => {
    const titles = perFile.flatMap((definitions) => definitions(name)[0] ?? []).map(sourceTitle);
    return titles.length > 0 ? { name, title: [...new Set(titles)].join(" and ") } : [];
  });
}
