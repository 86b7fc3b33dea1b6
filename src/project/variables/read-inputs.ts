import { relative, resolve } from "node:path";
import type { InputFileJson, StoredJson, ValuesJson } from "../../api/wire/variables.ts";
import type { ComposeSource } from "../load/load.ts";
import type { Variables } from "../load/substitute.ts";
import { presentSpec, type UpContext } from "../meaning/draft.ts";
import { readStack, type StackFiles } from "../meaning/read-stack.ts";
import type { ProjectService } from "../schema/project.ts";
import { linesIn, placeholdersIn, withoutNames } from "./env-texts.ts";
import { importedAt, overridesOf, storedDotenvs, storedText } from "./stored-files.ts";

/** A project on this machine, or as a release has recorded it. */
export interface ProjectSource extends Pick<StackFiles, "readBytes"> {
  readonly sources: readonly ComposeSource[];
  readonly folder: string;
  readonly envFiles: readonly ComposeSource[];
  /** Those of the present release, among them the env files of services whose profiles are not active. */
  readonly otherFiles?: readonly InputFileJson[];
  readonly shell: Variables;
  readText(path: string, isEnvFile: boolean): string | undefined;
}

export interface Reading extends ReturnType<typeof readStack> {
  /** The names of the variables that were looked up. */
  readonly asked: ReadonlySet<string>;
  /** The files that the compose files name, but for secrets and configs. */
  readonly files: readonly InputFileJson[];
  /** The files that have filled in the compose files. */
  readonly envFiles: readonly ComposeSource[];
  /** The services that have `env_file`, as they are written. */
  readonly users: readonly ProjectService[];
  /** The absolute paths in `env_file` that lead to no file. */
  readonly missing: ReadonlySet<string>;
}

/**
 * Reads a project with what is stored for its stack. An imported file counts before the project's file of its name, and
 * single values before all env files. With `standsIn`, an env file may be missing.
 */
export function readInputs(
  source: ProjectSource,
  stored: StoredJson,
  context: UpContext,
  standsIn: boolean,
): Reading {
  const { sources, folder, shell, readBytes, otherFiles = [] } = source;
  const envFiles = storedDotenvs(stored, folder, source.envFiles);
  const overrides = new Map(Object.entries(overridesOf(stored, context.stack)));
  const [asked, missing] = [new Set<string>(), new Set<string>()];
  const files = new Map<string, InputFileJson>();
  const readText: NonNullable<StackFiles["readText"]> = (path, use) => {
    // The including file has passed these variables on already.
    if (use === "variables" && envFiles.some(({ file }) => file === path)) return "";
    const [Kind, Path] = [use === undefined ? "other" : "env", relative(folder, path)];
    const Text =
      files.get(Kind + Path)?.Text ??
      (use ? storedText(stored, Path, source.readText(path, true)) : source.readText(path, false));
    if (Text !== undefined) files.set(Kind + Path, { Kind, Path, Text, Owner: "" });
    else if (use === "env_file") missing.add(path);
    if (Text && use) return withoutNames(Text, placeholdersIn(Text));
    return Text ?? (use === "env_file" && standsIn ? "" : undefined);
  };
  const environment: Variables = (name) => {
    asked.add(name);
    return shell(name) ?? overrides.get(name);
  };
  const read = (storedFor: NonNullable<StackFiles["storedFor"]>) =>
    readStack(
      sources,
      folder,
      environment,
      { envFiles, readBytes, readText, storedFor },
      "up",
      context,
    );

  // The first reading finds out which variables the project names, and where.
  const users: ProjectService[] = [];
  const first = read((service) => {
    users.push(service);
    return overrides;
  });
  const used = new Set(asked);
  const found = { asked: used, files: [...files.values()], envFiles, users, missing };
  if (users.length === 0 || overrides.size + missing.size === 0) return { ...first, ...found };
  const namesByPath = new Map(
    [...otherFiles, ...(stored.Imports?.Files ?? []), ...found.files]
      .filter(({ Kind }) => Kind === "env")
      .map(({ Path, Text }) => [resolve(folder, Path), [...linesIn(Text).keys()]]),
  );
  const ofFiles = new Set([...namesByPath.values()].flat());
  const ofDotenv = Object.keys(importedAt(stored, ".env")?.Values ?? {}).map(
    (name) => [name, first.variables(name) ?? ""] as const,
  );
  const second = read((service) => {
    if (
      service.fields.env_file?.some(
        ({ path = "", required = true }) => required && missing.has(path),
      )
    )
      return new Map([...ofDotenv, ...overrides]);
    const running = presentSpec(context, service.name)?.TaskTemplate.ContainerSpec?.Env ?? [];
    const own = new Set([
      ...pathsOf(service).flatMap((path) => namesByPath.get(path) ?? []),
      ...running.map((text) => text.replace(/=.*/s, "")),
    ]);
    // The password in db.env must not reach the service that has only web.env.
    const hasDotenv = envFiles.some(({ file }) => pathsOf(service).includes(file));
    const isElsewhere = (name: string) => ofFiles.has(name) || (used.has(name) && !hasDotenv);
    return new Map([...overrides].filter(([name]) => own.has(name) || !isElsewhere(name)));
  });
  return { ...second, ...found };
}

/** Pure: the variables whose values the compose files or the name of the stack spell out, such as "postgres". */
export function publicNames(stack: string, texts: readonly string[], values: ValuesJson): string[] {
  return Object.entries(values).flatMap(([name, value]) =>
    [stack, ...texts].some((text) => text.includes(value)) ? name : [],
  );
}

/** The paths of a service's env files. */
export function pathsOf({ fields }: ProjectService): string[] {
  return (fields.env_file ?? []).map(({ path = "" }) => path);
}
