import { join, relative } from "node:path";
import { variablesMax } from "../../api/syntax/variables/limits.ts";
import type { InputFileJson } from "../../api/wire/variables.ts";
import type { ComposeSource } from "../load/load.ts";
import { dotenvsOf, joinedText, linesIn, onlyAssignments, valuesIn } from "./env-texts.ts";
import type { LoadedProject, ProjectSource } from "./read-inputs.ts";
import type { FindPrevious } from "./record-owners.ts";

type DotenvSource = Pick<ProjectSource, "folder"> & { readonly lacksDotenv: boolean };

/** A checkout's copy of a file. `names` are its variables, also those whose lines `text` withholds. */
type OwnDotenv = ComposeSource & { readonly names: readonly string[] };

/**
 * What a deploy records of `.env` or its `--env-file`s. Unused lines may hold personal credentials, so only their names
 * leave the checkout. `ownFiles` are the local or retained copies, without imported lines. Returns them merged into one
 * file, followed by each of them if there are several.
 */
export function dotenvsToRecord(
  { folder, lacksDotenv }: DotenvSource,
  ownFiles: readonly OwnDotenv[],
  { referenced, envFiles }: LoadedProject,
  { findPrevious, isImported }: { findPrevious: FindPrevious; isImported(name: string): boolean },
): InputFileJson[] {
  // Keep recorded variables too, so that a deploy from an older commit does not drop a newer variable.
  const recorded = valuesIn(findPrevious("dotenv", "")?.Text ?? "");
  const isUsed = (name: string) =>
    referenced.has(name) || recorded.has(name) || name.startsWith("COMPOSE_");
  const record = (Kind: string, sources: readonly OwnDotenv[]): InputFileJson => {
    const Path = relative(folder, sources.at(-1)?.file ?? join(folder, ".env"));
    const defined = lacksDotenv
      ? (findPrevious(Kind, Path)?.OmittedNames ?? [])
      : [...new Set(sources.flatMap(({ names }) => names))];
    const Text = onlyAssignments(joinedText(sources), isUsed);
    const lines = linesIn(Text);
    const OmittedNames = defined
      .filter((name) => !isUsed(name) || (isImported(name) && !lines.has(name)))
      .slice(0, variablesMax);
    return { Kind, Path, Text, Owner: "", ...(OmittedNames.length > 0 && { OmittedNames }) };
  };
  // An empty copy of an imported file counts, because it determines the file's precedence.
  const nonEmpty = ownFiles.filter((own) =>
    envFiles.some(({ file, text }) => file === own.file && text !== ""),
  );
  const merged = record("dotenv", nonEmpty);
  const hasParts = nonEmpty.length > 1 && !nonEmpty.some(({ isFallback }) => isFallback);
  if (lacksDotenv && nonEmpty.length === 0 && !merged.OmittedNames) return [];
  return [merged, ...(hasParts ? nonEmpty.map((part) => record("dotenv-part", [part])) : [])];
}

/**
 * The recorded `.env` or `--env-file`s, in order. A file that a service lists under `env_file` is also recorded in full,
 * so its omitted lines are restored from that copy.
 */
export function restoredDotenvs(files: readonly InputFileJson[]): InputFileJson[] {
  return dotenvsOf(files).map((dotenv) => {
    const { Text, OmittedNames } = dotenv;
    const full = files.find(({ Kind, Path }) => Kind === "env" && Path === dotenv.Path)?.Text;
    if (full === undefined || OmittedNames === undefined) return dotenv;
    const [used, available] = [linesIn(Text), linesIn(full)];
    // The full copy may be from an earlier deploy, if only an inactive profile needs it.
    if (onlyAssignments(full, (name) => used.has(name)) !== Text) return dotenv;
    return {
      ...dotenv,
      Text: onlyAssignments(full, (name) => used.has(name) || OmittedNames.includes(name)),
      OmittedNames: OmittedNames.filter((name) => !available.has(name)),
    };
  });
}
