import { join, relative, resolve } from "node:path";
import { variablesMax } from "../../api/syntax/variables/limits.ts";
import type { InputFileJson } from "../../api/wire/variables.ts";
import type { ComposeSource } from "../load/load.ts";
import { joinedText, onlyAssignments, valuesIn } from "./env-texts.ts";
import type { LoadedProject, ProjectSource } from "./read-inputs.ts";

type DotenvSource = Pick<ProjectSource, "folder" | "envFiles"> & { readonly lacksDotenv: boolean };

interface RecordedDotenvs {
  /** All files merged into one, or empty if the project has none. */
  readonly merged: readonly InputFileJson[];
  /** Each `--env-file` by itself, if there are several. */
  readonly parts: readonly InputFileJson[];
}

/**
 * What a deploy records of `.env` or its `--env-file`s. Unused lines may hold personal credentials, so only their names
 * leave the checkout. `previous` is the merged file that the last deploy recorded.
 */
export function dotenvsToRecord(
  checkout: DotenvSource,
  project: LoadedProject,
  previous: InputFileJson | undefined,
): RecordedDotenvs {
  const { folder, lacksDotenv } = checkout;
  const nonEmpty = project.envFiles.filter(({ text }) => text !== "");
  const used = usedNames(folder, project, previous);
  const isUsed = (name: string) => used.has(name) || name.startsWith("COMPOSE_");
  const usedLinesOf = (Kind: string, sources: readonly ComposeSource[]) => ({
    Kind,
    Path: relative(folder, sources.at(-1)?.file ?? join(folder, ".env")),
    Text: onlyAssignments(joinedText(sources), isUsed),
    Owner: "",
  });
  const defined = lacksDotenv
    ? (previous?.OmittedNames ?? [])
    : namesIn(joinedText(checkout.envFiles));
  const OmittedNames = defined.filter((name) => !isUsed(name)).slice(0, variablesMax);
  if (lacksDotenv && nonEmpty.length === 0 && OmittedNames.length === 0)
    return { merged: [], parts: [] };
  const hasParts = nonEmpty.length > 1 && !nonEmpty.some(({ isFallback }) => isFallback);
  return {
    merged: [
      { ...usedLinesOf("dotenv", nonEmpty), ...(OmittedNames.length > 0 && { OmittedNames }) },
    ],
    parts: hasParts ? nonEmpty.map((part) => usedLinesOf("dotenv-part", [part])) : [],
  };
}

function usedNames(
  folder: string,
  { referenced, files, envFiles }: LoadedProject,
  previous: InputFileJson | undefined,
): Set<string> {
  // A service with `env_file: .env` uses every line.
  const usedWhole = files.filter(
    ({ Kind, Path }) =>
      Kind === "env" && envFiles.some(({ file }) => file === resolve(folder, Path)),
  );
  return new Set([
    ...referenced,
    ...usedWhole.flatMap(({ Text }) => namesIn(Text)),
    // Keep recorded variables too, so that a deploy from an older commit does not drop a newer variable.
    ...namesIn(previous?.Text ?? ""),
  ]);
}

function namesIn(text: string): string[] {
  return [...valuesIn(text).keys()];
}
